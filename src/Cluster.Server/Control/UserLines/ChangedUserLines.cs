using System.Text.Json;
using Cluster.Platform;
using Cluster.Server.Control.StoredConfig;
using Cluster.Server.Resources;
using Cluster.Server.Users;
using Cluster.Shards.Status;
using Cluster.Storage;
using Cluster.Storage.Diagnostics;
using Cluster.Storage.State;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Control.UserLines;

/// <summary>
/// Has the cluster store the user lines that were changed in this node's files (M80). The hashes are written after the last commit, so a
/// crash before that only repeats the changes. Thread-safe.
/// </summary>
internal sealed class ChangedUserLines
{
    private readonly SemaphoreSlim _oneAtATime = new(1);
    private readonly string _path;
    private readonly UserRules[] _firstUsers;
    private readonly AccessControl _access;
    private readonly LastingFailures _failures;
    private readonly ILogger _log;

    /// <summary>Null in a folder without hashes, whose lines count as unchanged.</summary>
    private SeenLines? _seen;

    private byte[] _written;

    /// <summary>The load of the ACL file and the stored users that <see cref="_seen"/> covers.</summary>
    private (object Load, object Users)? _covered;

    /// <exception cref="NodeRefusedException">The file of hashes is damaged.</exception>
    public ChangedUserLines(string dataFolder, UserRules[] firstUsers, AccessControl access, LastingFailures failures, ILogger log)
    {
        (_path, _firstUsers) = (Path.Combine(dataFolder, SeenLines.FileName), firstUsers);
        (_access, _failures, _log) = (access, failures, log);
        _seen = SeenIn(dataFolder);
        _written = _seen?.ToBytes() ?? [];
        foreach (var (name, entry) in _seen?.Users ?? [])
            if (entry.HasYielded) access.RememberYielded(name, entry.Hash);
    }

    private string? DisputeError => _access.Dispute is { } dispute ? $"ERR {dispute}" : null;

    /// <summary>Null for a folder without hashes.</summary>
    /// <exception cref="NodeRefusedException">Their file is damaged.</exception>
    public static SeenLines? SeenIn(string dataFolder)
    {
        string path = Path.Combine(dataFolder, SeenLines.FileName);
        try
        {
            return File.Exists(path) ? SeenLines.Read(File.ReadAllBytes(path)) : null;
        }
        catch (JsonException e)
        {
            throw new NodeRefusedException(
                $"{path} is damaged: {e.Message} Delete it. The cluster's users then stay as they are, whatever this node's files say");
        }
    }

    /// <summary>Returns a RESP error if a change is not known to be stored. A later call repeats it.</summary>
    /// <param name="stored">Gives the lines of the cluster's users. The node must know that they are not outdated.</param>
    public async Task<string?> StoreAsync(Func<IReadOnlyDictionary<string, string>> stored, SharedCommit commit)
    {
        await _oneAtATime.WaitAsync().ConfigureAwait(false);
        try
        {
            var (load, users) = (_access.InFile, stored());
            if (_covered is { } covered && covered.Load == load && covered.Users == users) return DisputeError;
            var lines = UserLine.AllOf(_firstUsers, _access);
            var plan = (_seen ?? SeenLines.Of(lines)).PlanFor(lines, users, hasAclFile: _access.File is not null);
            string? error = await CommitAsync(plan, commit).ConfigureAwait(false);
            _failures.Note("a changed user line is not stored yet", error);
            if (error is not null) return error;
            _seen = plan.Next;
            NoteDispute(plan.Disputed);
            if (TryWrite(plan.Next)) _covered = (load, users);
            return DisputeError;
        }
        finally
        {
            _oneAtATime.Release();
        }
    }

    private void NoteDispute(List<string> names)
    {
        string? dispute = names is []
            ? null
            : $"this node's files have changed the user {string.Join(", ", names)}, and so has the cluster. If the cluster is right, "
                + $"undo the edit, or delete {_path} while the node is stopped. If the files are right, do that too, "
                + "and then use ACL SETUSER or CONFIG SET requirepass";
        if (dispute is not null && dispute != _access.Dispute) _log.LogError("{Dispute}", dispute);
        _access.Dispute = dispute;
    }

    private async Task<string?> CommitAsync(SeenLines.Plan plan, SharedCommit commit)
    {
        foreach (var change in plan.Changes)
        {
            string name = change.User?.Name ?? change.Deleted[0];
            if (await commit(change).ConfigureAwait(false) is ({ } error, _)) return $"{error} (user {name})";
            _log.LogInformation(
                "the cluster has {Action} the user {User}, as this node's files say", change.User is null ? "deleted" : "changed", name);
        }

        foreach (string name in plan.Outliving)
            _log.LogWarning("the user {User} is no longer in the ACL file, but stays, because the cluster stores other rules for it. "
                + "`ACL DELUSER` removes it", name);
        return null;
    }

    /// <summary>A full disk must not keep a node from serving reads.</summary>
    private bool TryWrite(SeenLines seen)
    {
        byte[] bytes = seen.ToBytes();
        string? problem = null;
        try
        {
            if (!bytes.SequenceEqual(_written))
                StateFile.Replace(CurrentPlatform.Files, _path, bytes, EnvironmentCrashPoints.FromEnvironment());
            _written = bytes;
        }
        catch (StorageException e)
        {
            problem = e.Message;
        }

        _failures.Note($"{_path} cannot be written", problem);
        return problem is null;
    }
}
