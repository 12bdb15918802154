using System.Diagnostics;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using Cluster.Actors.Peers.Security;
using Cluster.Node.Configuration;
using Cluster.Node.Start;
using Cluster.Server.Resources;
using Cluster.Storage;
using Cluster.Storage.State;

namespace Cluster.Node.Verbs.Administration;

/// <summary>
/// How verbs reach the node that `cluster start --listen` runs on this machine, and its cluster. They use the secret and the authority
/// in its data folder, so only whoever may read that folder gets in. The secret goes only to servers that this authority vouches for.
/// </summary>
/// <param name="Client">HOST:PORT. Null if that port has no TLS.</param>
internal sealed record LocalAccess(string? Client, string Http, string SecretFile, string AuthorityFile)
{
    private const string FileName = "access.json";

    /// <summary>The default of --data, and that under the shipped unit and image.</summary>
    private static readonly string[] UsualFolders = ["data", "/var/lib/cluster/data"];

    private static readonly Lazy<LocalAccess?> Found = new(Find);

    private string[] _addresses = [];

    /// <summary>Null if no such node runs here.</summary>
    public static LocalAccess? OfMachine => Found.Value;

    /// <summary>Has the data folder of this user's last start.</summary>
    private static string PointerFile => Path.Combine(
        Environment.GetFolderPath(Environment.SpecialFolder.LocalApplicationData, Environment.SpecialFolderOption.DoNotVerify),
        "cluster", "last-start");

    /// <summary>Null unless that is a port of a node of this machine's cluster.</summary>
    public static LocalAccess? For(string host, int port) =>
        OfMachine is { } local && local._addresses.Contains($"{host.Trim('[', ']')}:{port}", StringComparer.OrdinalIgnoreCase)
            ? local
            : null;

    /// <summary>Returns a problem, if verbs will not find the node from every folder.</summary>
    public static string? Publish(StartFolder folder, ClusterSettings settings)
    {
        string host = settings.Remoting.Host;
        var access = new LocalAccess(
            settings.RespTls ? $"{host}:{settings.Resp.Port}" : null, $"{host}:{settings.Http.Port}", settings.SecretFile,
            settings.Authority?.Certificates ?? folder.AuthorityFile);
        folder.Write(folder.In(FileName), ApiJson.Indented(access) + "\n");
        if (UsualFolders.Contains(folder.Data)) return null;
        try
        {
            Directory.CreateDirectory(Path.GetDirectoryName(PointerFile)!);
            File.WriteAllText(PointerFile, folder.Data);
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return $"verbs will find this node only as ./data, because {PointerFile} cannot be written: {e.Message}";
        }
    }

    /// <summary>As --at takes it.</summary>
    public string AddressOf(bool isClientPort)
    {
        string address = isClientPort ? Client ?? Http : Http;
        int colon = address.LastIndexOf(':');
        string host = address[..colon].Contains(':') ? $"[{address[..colon]}]" : address[..colon];
        return $"{(address == Client ? AdminClient.TlsScheme : "https://")}{host}{address[colon..]}";
    }

    public string ReadSecret() => SharedSecrets.WordsOf(File.ReadAllText(SecretFile)).FirstOrDefault("");

    public X509Certificate2Collection ReadRoots() => new NodeAuthority(File.ReadAllText(AuthorityFile), key: null).Roots();

    private static LocalAccess? Find()
    {
        string[] last = File.Exists(PointerFile) ? [File.ReadAllText(PointerFile)] : [];
        return UsualFolders.Concat(last).Select(TryRead).FirstOrDefault(access => access is not null);
    }

    /// <summary>Null if the folder is absent, is another user's, or has no running node.</summary>
    private static LocalAccess? TryRead(string dataFolder)
    {
        string file = new StartFolder(dataFolder).In(FileName);
        if (!File.Exists(file)) return null;
        try
        {
            string pid = File.ReadAllText(Path.Combine(dataFolder, DataFolderLock.PidFileName));
            using var running = Process.GetProcessById(int.Parse(pid, System.Globalization.CultureInfo.InvariantCulture));
            var access = ApiJson.Read<LocalAccess>(File.ReadAllBytes(file));
            var nodes = StoredTopology.In(dataFolder)?.Nodes ?? [];
            var clients = access.Client is null ? [] : nodes.Select(node => node.Resp).Append(access.Client);
            access._addresses = [access.Http, .. nodes.Select(node => node.Http), .. clients];
            return access;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException or FormatException or JsonException
            or StorageException)
        {
            return null;
        }
    }
}
