using System.Text;
using Cluster.Platform;
using Cluster.Server.Control.Keys;
using Cluster.Server.Resources;
using Cluster.Server.Settings;
using Cluster.Storage.Diagnostics;
using Cluster.Storage.Files;
using Cluster.Storage.State;

namespace Cluster.Server.Start;

/// <summary>
/// The files that `cluster start` writes into a data folder (docs/formats/start-folder.md). Each is replaced atomically, and is durable
/// before the next. The caller holds the folder's lock.
/// </summary>
internal sealed class StartFolder(string dataFolder)
{
    public const string HostKey = "akka.remote.dot-netty.tcp.hostname", NameKey = "cluster.node-name";

    private const string Header = "# Written by `cluster start`. Give your own settings with --config or -D.\n";

    public string Data => dataFolder;

    /// <summary>What the start adds to the operator's settings. A single node on loopback has none.</summary>
    public string NodeFile => In("node.conf");

    /// <summary>What a node needs only until it is in a cluster.</summary>
    public string FirstFile => In("first.conf");

    public string SecretFile => In("secret");

    public string AuthorityFile => In("authority.pem");

    public string AuthorityKeyFile => In("authority.key");

    /// <summary>What the operator takes away from the first node.</summary>
    public KeepFolder Keep { get; } = new(Path.Combine(dataFolder, "keep"));

    /// <summary>The node has its secret, its authority and its name.</summary>
    public bool IsMember => File.Exists(MemberFile);

    /// <summary>That of the token with which it got them. Null on a node that has had no token.</summary>
    public byte[]? JoinedPin => File.Exists(PinFile) ? Convert.FromHexString(File.ReadAllText(PinFile).Trim()) : null;

    /// <summary>That of the last start, or null.</summary>
    public string? Host => IsMember && File.Exists(NodeFile) ? SettingsLoader.Peek([ConfigLayer.FromFile(NodeFile)]).Text(HostKey) : null;

    private string MemberFile => In("member.conf");

    private string PinFile => In("joined");

    public void WriteNode(IEnumerable<KeyValuePair<string, string>> settings) => Write(NodeFile, Header + Definition.FileOf(settings));

    /// <summary>At each start, because the host or the folder's path may have changed.</summary>
    public void WriteForNetwork(string host) => Write(NodeFile, Header + "include required(\"member.conf\")\n" + Definition.FileOf(
    [
        new("cluster.data-dir", dataFolder),
        new("cluster.resp.host", host),
        new("cluster.http.host", host),
        new(HostKey, host),
        new("cluster.resp.tls", "on"),
        new("cluster.secret-file", SecretFile),
        new(AuthorityFiles.CertificatesKey, AuthorityFile),
        new(AuthorityFiles.KeyKey, File.Exists(AuthorityKeyFile) ? AuthorityKeyFile : ""),
    ]));

    public void WriteFirst(IEnumerable<KeyValuePair<string, string>> settings) => Write(FirstFile, Header + Definition.FileOf(settings));

    /// <summary>
    /// The member's file comes last, so a crash leaves a whole member or none. A pin without that file still marks a node that must not
    /// found a cluster.
    /// </summary>
    public void WriteMember(string secret, NodeAuthority authority, IEnumerable<KeyValuePair<string, string>> settings, bool hasJoined)
    {
        Delete(MemberFile);
        if (hasJoined) Write(PinFile, Convert.ToHexString(authority.Pin) + "\n");
        Write(SecretFile, secret + "\n");
        Write(AuthorityFile, authority.Certificates);
        if (authority.Key is { } key) Write(AuthorityKeyFile, key);
        else Delete(AuthorityKeyFile);
        Write(MemberFile, Header + Definition.FileOf(settings));
    }

    /// <summary>For a node that has its secrets, and is not in its cluster yet.</summary>
    public void Rename(string node)
    {
        var lines = File.ReadLines(MemberFile).Select(line =>
            line.StartsWith($"{NameKey} = ", StringComparison.Ordinal) ? Definition.FileOf([new(NameKey, node)]) : line + "\n");
        Write(MemberFile, string.Concat(lines));
    }

    /// <summary>A file to keep is never replaced: it may be the only copy of a key.</summary>
    public static string ReadOrCreate(string path, Func<string> create)
    {
        if (!File.Exists(path)) Write(path, create() + "\n");
        return File.ReadAllText(path).Trim();
    }

    /// <summary>An unchanged file needs no write, so a node also starts on a full disk.</summary>
    public static void Write(string path, string text)
    {
        if (File.Exists(path) && File.ReadAllText(path) == text) return;
        DurableFolder.Ensure(CurrentPlatform.Files, Path.GetDirectoryName(path)!);
        StateFile.Replace(CurrentPlatform.Files, path, Encoding.UTF8.GetBytes(text), EnvironmentCrashPoints.FromEnvironment());
    }

    public string In(string name) => Path.Combine(dataFolder, "start", name);

    private static void Delete(string path)
    {
        if (!File.Exists(path)) return;
        CurrentPlatform.Files.Delete(path);
        CurrentPlatform.Files.SyncFolder(Path.GetDirectoryName(path)!);
    }
}
