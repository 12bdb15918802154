using Cluster.Server.Settings;
using Cluster.Server.Users;
using Cluster.Shards.Status;
using Cluster.Shards.Topology;
using Microsoft.Extensions.Logging;

namespace Cluster.Server.Control.StoredConfig;

/// <summary>Puts the cluster's users and settings into force on this node. Not thread-safe.</summary>
/// <param name="settings">Null for a port that has no node behind it.</param>
internal sealed class SharedCopy(AccessControl access, NodeSettings? settings, LastingFailures failures, IConfigFollower port, ILogger log)
{
    private Dictionary<string, UserRules> _usersByLine = [];
    private readonly HashSet<string> _unparsed = [];
    private SharedConfig? _adopted;

    public SharedDocument Document { get; private set; } = new();

    public void AdoptUsers(SharedConfig stored)
    {
        if (stored == _adopted) return;
        (_adopted, Document) = (stored, SharedDocument.Read(stored));
        if (Document.Config is { } config) settings?.Stored = config;
        _usersByLine = Document.Users
            .ToDictionary(user => user.Value, user => _usersByLine.GetValueOrDefault(user.Value) ?? Parse(user.Key, user.Value));
        string unknown = string.Join(", ", Document.Users.Where(user => _unparsed.Contains(user.Value)).Select(user => user.Key));
        failures.Note("users are off here, because this release lacks one of their rules", unknown is "" ? null : unknown);
        access.Share(_usersByLine.Values, Document.Fallback is { } line ? Parse(AccessControl.DefaultName, line) : null);
        port.CloseRevoked();
    }

    /// <summary>Some settings spread to other nodes by themselves, so the caller must know that the document is not outdated.</summary>
    public void AdoptSettings() => port.Apply(Document.Settings);

    private UserRules Parse(string name, string line)
    {
        if (UserEditor.Parse(line) is { } rules) return rules;
        _unparsed.Add(line);
        log.LogError("the user {User} is off on this node, because it has a rule that this release lacks", name);
        return UserRules.Nothing(name);
    }
}
