using System.Diagnostics;
using System.Net;
using System.Net.NetworkInformation;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;
using Cluster.Actors.Peers.Security;
using Cluster.Platform;
using Cluster.Platform.Files;
using Cluster.Server.Control.Keys;
using Cluster.Server.Hosting.Network;
using Cluster.Server.Start;
using Cluster.Storage;
using Cluster.Storage.State;
using ClusterConnections;

namespace Cluster.Node.Verbs.Administration;

/// <summary>
/// How verbs reach a node of --listen or cluster.secrets-dir on this machine, and its cluster. They use the secret and the authority
/// in its data folder, so only whoever may read that folder gets in. The secret goes only to the socket in that folder, and to servers that
/// this authority vouches for.
/// </summary>
/// <param name="Client">HOST:PORT. Null if that port has no TLS.</param>
/// <param name="Network">The node's network namespace. In another, the same addresses may belong to another cluster.</param>
internal sealed record LocalAccess(string? Client, string Http, string SecretFile, string AuthorityFile, string? Network = null)
{
    private const string FileName = "access.json";

    /// <summary>The data folder under the shipped unit and image.</summary>
    private const string ServiceFolder = "/var/lib/cluster/data";

    /// <summary>The default of --data.</summary>
    private const string WorkingFolder = "data";

    private static readonly string[] UsualFolders = [WorkingFolder, ServiceFolder];

    private static readonly Lazy<LocalAccess[]> Running = new(Find);

    private string[] _addresses = [];
    private Guid? _cluster;
    private string _dataFolder = "";

    /// <summary>Has a file with the path of each data folder that this user has started.</summary>
    private static string PointerFolder => Path.Combine(
        Environment.GetFolderPath(Environment.SpecialFolder.LocalApplicationData, Environment.SpecialFolderOption.DoNotVerify),
        "cluster", "started");

    /// <summary>Null unless that is a port of a node of this machine's cluster.</summary>
    public static LocalAccess? For(string host, int port) =>
        At(host, port) ?? Array.Find(Running.Value, local => local._addresses.Any(address => Names(address, host, port)));

    /// <summary>The node on this machine that has this port itself, or null.</summary>
    public static LocalAccess? At(string host, int port) =>
        Array.Find(Running.Value, local => Names(local.Client, host, port) || local.HasHttpAt(host, port));

    /// <summary>
    /// What a verb without an address may mean: one address for each cluster with a node here. A node that listens at the address on
    /// loopback is preferred to them, because a trial or a script must not reach another cluster. The cluster of ./data is always a choice,
    /// also while that node is stopped.
    /// </summary>
    public static string[] DefaultAddresses(string loopback, bool isClientPort)
    {
        var nodes = Running.Value;
        if (nodes is []) return [loopback];
        var usual = IPEndPoint.Parse(loopback);
        bool isTaken = IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners()
            .Any(open => open.Port == usual.Port && (open.Address.Equals(usual.Address) || open.Address.Equals(IPAddress.Any)));
        string[] names = [loopback, $"localhost:{usual.Port}"];
        List<LocalAccess> choices = [.. nodes.Where(node => !isTaken || names.Contains(node.Client) || names.Contains(node.Http))];
        string[] plain = choices is [] ? [loopback] : [];
        if (TryRead(WorkingFolder, mustRun: false) is { } here) choices.Add(here);
        return [.. plain, .. choices.DistinctBy(node => node._cluster).Select(node => node.AddressOf(isClientPort)).Distinct()];
    }

    /// <summary>Returns a problem, if verbs will not find the node from every folder.</summary>
    public static string? Publish(StartFolder folder, ClusterSettings settings)
    {
        string host = settings.Remoting.Host;
        var access = new LocalAccess(
            settings.RespTls ? $"{host}:{settings.Resp.Port}" : null, $"{host}:{settings.Http.Port}", settings.SecretFile,
            settings.Authority?.Certificates ?? folder.AuthorityFile, ProcessCalls.NetworkName());
        StartFolder.Write(folder.In(FileName), ApiJson.Indented(access) + "\n");
        if (UsualFolders.Contains(folder.Data)) return null;
        try
        {
            Directory.CreateDirectory(PointerFolder);
            foreach (string gone in Directory.GetFiles(PointerFolder).Where(file => PathIn(file) is [_, ..] path && !Path.Exists(path)))
                File.Delete(gone);
            string name = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(folder.Data)), 0, 8);
            File.WriteAllText(Path.Combine(PointerFolder, name), folder.Data);
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return $"commands will find this node only as ./data, because {PointerFolder} cannot be written: {e.Message}";
        }
    }

    /// <summary>As --at takes it.</summary>
    public string AddressOf(bool isClientPort)
    {
        string address = isClientPort ? Client ?? Http : Http;
        return $"{(address == Client ? AdminClient.TlsScheme : "https://")}{HostAndPort.InUrl(address)}";
    }

    public bool HasHttpAt(string host, int port) => Names(Http, host, port);

    /// <summary>
    /// Null if the node has no socket, or if the folder is another user's. Anybody can make a folder ./data in a shared place, and its
    /// socket would get the caller's passwords and keys.
    /// </summary>
    public Stream? TryConnect() =>
        _dataFolder == ServiceFolder || CurrentPlatform.IsOwnFolder(_dataFolder) ? NodeSocket.TryConnect(_dataFolder) : null;

    public string ReadSecret() => SharedSecrets.WordsOf(TextFile.Read(SecretFile)).FirstOrDefault("");

    public X509Certificate2Collection ReadRoots() => new NodeAuthority(File.ReadAllText(AuthorityFile), key: null).Roots();

    private static bool Names(string? address, string host, int port) =>
        string.Equals(address, $"{host.Trim('[', ']')}:{port}", StringComparison.OrdinalIgnoreCase);

    private static LocalAccess[] Find()
    {
        string[] pointers = Directory.Exists(PointerFolder) ? Directory.GetFiles(PointerFolder) : [];
        var folders = UsualFolders.Concat(pointers.Order().Select(PathIn).Where(path => path != ""));
        return [.. folders.Select(folder => TryRead(folder, mustRun: true)).OfType<LocalAccess>()];
    }

    /// <summary>Empty if another start has just removed the file.</summary>
    private static string PathIn(string pointer)
    {
        try
        {
            return File.ReadAllText(pointer);
        }
        catch (FileNotFoundException)
        {
            return "";
        }
    }

    /// <summary>Null if the folder is absent, cannot be read, or is that of a node in another network namespace.</summary>
    private static LocalAccess? TryRead(string dataFolder, bool mustRun)
    {
        string file = new StartFolder(dataFolder).In(FileName);
        if (!File.Exists(file)) return null;
        try
        {
            if (mustRun)
            {
                string pid = File.ReadAllText(Path.Combine(dataFolder, DataFolderLock.PidFileName));
                Process.GetProcessById(int.Parse(pid, System.Globalization.CultureInfo.InvariantCulture)).Dispose();
            }

            var access = ApiJson.Read<LocalAccess>(File.ReadAllBytes(file));
            if (access.Network is { } network && network != ProcessCalls.NetworkName()) return null;
            access._dataFolder = dataFolder;
            var topology = StoredTopology.In(dataFolder);
            var nodes = topology?.Nodes ?? [];
            access._cluster = topology?.ClusterId;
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
