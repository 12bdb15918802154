using System.Security.Cryptography;
using Cluster.Server.Control.StoredConfig;
using Cluster.Server.Resources;
using Cluster.Server.Settings;
using Cluster.Shards.Topology;

namespace Cluster.Server.Start;

/// <summary>Brings a node's name, the secret and the authority into its data folder. The caller holds the folder's lock.</summary>
/// <param name="given">The user's settings.</param>
/// <param name="authority">The value of --authority.</param>
/// <param name="notes">Gets what of the line has had no effect.</param>
internal sealed class Enrolment(
    StartFolder folder, SettingsReader given, ListenHost host, TokenSource? token, string? authority, List<string> notes)
{
    /// <summary>A node that has ever begun to join never founds a cluster.</summary>
    public async Task EnterAsync()
    {
        var identity = Identity();
        if (token is null && folder.JoinedPin is null)
        {
            await new Founding(folder, given, host, authority).FoundAsync(identity).ConfigureAwait(false);
            return;
        }

        var checks = new StartChecks(given, host);
        checks.TryPorts();
        bool hasSecrets = folder is { IsMember: true, JoinedPin: not null };
        if (token is null && !hasSecrets)
            throw new NodeRefusedException($"{folder.Data} has begun to join a cluster: add --join TOKEN again, or delete that folder");
        var read = hasSecrets ? token?.TryRead() : token!.Read();
        try
        {
            // The secrets that it has may have been rotated since.
            if (read is not null) await Joining.JoinAsync(folder, read, identity, checks).ConfigureAwait(false);
        }
        catch (NodeRefusedException e) when (hasSecrets && read!.Pin.SequenceEqual(folder.JoinedPin))
        {
            notes.Add($"going on with the secrets of an earlier start, because {e.Message}");
        }

        folder.Rename(identity[StartFolder.NameKey]);
    }

    public void Resume(TopologyContent? topology)
    {
        if (token is not null) PassOverToken(topology);
        if (!folder.IsMember && topology is not null)
            new Founding(folder, given, host, authority).Secure(topology, Identity());
        if (authority is null || !Path.Exists(authority)) return;
        var (held, named) = (HeldAuthority().Fingerprints, OwnAuthority.Read(authority).Fingerprints);
        if (held.Contains(named[0]) || named.Contains(held[0])) return;
        if (SharedDocument.Read(topology?.SharedConfig).Keys?.Rotations.ContainsKey(KeyState.Authority) != true)
            throw new NodeRefusedException($"--authority: the cluster has another, in {folder.AuthorityFile}. Leave the option out, "
                + $"and change it with `cluster rotate authority --authority {ShellWord.Of(authority)}`");
        notes.Add("--authority has no effect, because the cluster's authority has been rotated");
    }

    private Dictionary<string, string> Identity()
    {
        const string PortKey = "cluster.resp.port";
        int port = given.Port(PortKey);
        bool isUsual = port == SettingsLoader.Reference.GetInt(PortKey);
        return new()
        {
            ["cluster.name"] = given.Text("cluster.name"),
            [StartFolder.NameKey] = given.IsGiven(StartFolder.NameKey) ? given.Text(StartFolder.NameKey) : host.NodeName(port, isUsual),
        };
    }

    private NodeAuthority HeldAuthority()
    {
        try
        {
            return new(new NodeAuthority(File.ReadAllText(folder.AuthorityFile), key: null).Roots().ExportCertificatePems(), key: null);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException)
        {
            throw new NodeRefusedException($"{folder.AuthorityFile}: {e.Message}");
        }
    }

    /// <summary>
    /// A member needs no token, and cannot tell an old one of its cluster from a foreign one. Only a node that has never had a peer
    /// was surely meant to join another cluster.
    /// </summary>
    private void PassOverToken(TopologyContent? topology)
    {
        bool wasAlone = folder.JoinedPin is null && topology is not ({ Nodes.Length: > 1 } or { Life.Left.IsEmpty: false });
        var read = wasAlone ? token!.Read() : token!.TryRead();
        if (folder.IsMember && (read is null || IsOwn(read.Pin))) return;
        const string HowToJoin = "To join that one as a new node, move the folder away, or name another with --data";
        if (!folder.IsMember || wasAlone)
            throw new NodeRefusedException($"{folder.Data} belongs to another cluster than the token. {HowToJoin}");
        notes.Add($"the token is ignored, because {folder.Data} is in a cluster. It may be of another. {HowToJoin}");

        bool IsOwn(ReadOnlySpan<byte> pin) => pin.SequenceEqual(folder.JoinedPin) || pin.SequenceEqual(HeldAuthority().Pin);
    }
}
