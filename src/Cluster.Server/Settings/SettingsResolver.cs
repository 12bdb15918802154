using Cluster.Actors.Peers.Security;
using Cluster.Actors.Remoting;
using Cluster.Platform;
using Cluster.Platform.Files;
using Cluster.Replication;
using Cluster.Server.Control.Keys;
using Cluster.Server.Settings.Table;
using Cluster.Server.Users;
using Cluster.Shards.Status;
using Cluster.Shards.Topology;
using Cluster.Storage.Keys.Merge;
using Cluster.Storage.Slots;

namespace Cluster.Server.Settings;

/// <summary>Fills the properties of <see cref="ClusterSettings"/>, and then parses the declared settings that have none.</summary>
internal static class SettingsResolver
{
    public const string SeedNodesKey = "akka.cluster.seed-nodes";
    public const string EnableSslKey = "akka.remote.dot-netty.tcp.enable-ssl";

    public static ClusterSettings Resolve(SettingsReader reader)
    {
        var seeds = reader.TextList(SeedNodesKey, "a list of addresses, [\"akka.tcp://NAME@HOST:PORT\", …]");
        int expect = reader.Get(NodeSection.BootstrapExpect) ?? (seeds.Count == 0 ? 1 : 0);
        int? readDatabases = ReadDatabases(reader);
        var authority = AuthorityFiles.Read(reader);
        var tls = Tls(reader, authority);
        var settings = new ClusterSettings
        {
            Name = reader.Get(NodeSection.Name),
            NodeName = reader.Get(NodeSection.NodeName),
            DataDir = Folder(reader),
            Region = reader.Get(NodeSection.Region),
            Shards = reader.Get(NodeSection.Shards) ?? AutoShards(founders: expect),
            NamesShards = reader.IsGiven(NodeSection.Shards.Key) && reader.Text(NodeSection.Shards.Key) != "auto",
            Replicas = reader.Get(NodeSection.Replicas),
            ReadDatabases = readDatabases,
            BootstrapExpect = readDatabases is null ? expect : 0,
            CommitPolicy = reader.Get(ReplicationSection.CommitPolicy),
            Reads = reader.Get(ReplicationSection.Reads),
            ClockDriftPercent = reader.Get(ReplicationSection.ClockDriftPercent),
            MaxStaleness = reader.Get(ReplicationSection.MaxStaleness),
            WriteTimeout = reader.Get(ReplicationSection.WriteTimeout),
            ElectionTimeout = reader.Get(ReplicationSection.ElectionTimeout),
            TrustClock = reader.Get(ReplicationSection.TrustClock),
            MaxClockSkew = reader.Get(ReplicationSection.MaxClockSkew),
            DownAfter = reader.Get(ReplicationSection.DownAfter),
            ReplaceAfter = reader.Get(ReplicationSection.ReplaceAfter),
            MovesPerNode = reader.Get(ReplicationSection.MovesPerNode),
            BalanceLeadersAfter = reader.Get(ReplicationSection.BalanceLeadersAfter),
            CommitLagMax = reader.Get(ReplicationSection.CommitLagMax),
            CopyBytesPerSecond = reader.Get(ReplicationSection.CopyBytesPerSecond),
            Fsync = reader.Get(StorageSection.Fsync),
            SegmentBytes = reader.Get(StorageSection.SegmentBytes),
            WalKeepBytes = reader.Get(StorageSection.WalKeepBytes),
            FreeBytesLow = reader.Get(StorageSection.FreeBytesLow),
            FreeBytesHigh = reader.Get(StorageSection.FreeBytesHigh),
            ScrubBytesPerSecond = reader.Get(StorageSection.ScrubBytesPerSecond),
            ScrubInterval = reader.Get(StorageSection.ScrubInterval),
            ReserveBytes = reader.Get(StorageSection.ReserveBytes),
            Merge = new MergeOptions
            {
                Ratio = reader.Get(StorageSection.MergeGarbagePercent) / 100.0,
                MinBytes = reader.Get(StorageSection.MergeMinBytes),
                BytesPerSecond = reader.Get(StorageSection.MergeBytesPerSecond),
            },
            SlotLimits = new ReplicationSlotLimits(
                reader.Get(StorageSection.SlotsMaxRecords), reader.Get(StorageSection.SlotsMaxBytes),
                (long)reader.Get(StorageSection.SlotsMaxIdle).TotalMicroseconds),
            MemoryLimit = reader.Get(ResourceSection.MemoryLimit),
            Threads = ThreadSettings.Read(reader),
            DataLimit = new DataLimit(reader.Get(ResourceSection.MaxMemory), reader.Get(ResourceSection.MaxMemoryPolicy)),
            Archive = ArchiveTarget.Read(reader),
            Buckets = BucketSettings.Read(reader),
            Sqlite = SqliteClusterSettings.Read(reader),
            Telemetry = TelemetrySettings.Read(reader),
            Routing = reader.Get(RoutingSection.RoutingMode),
            Identity = reader.Get(RoutingSection.ShownIdentity),
            KeyScope = reader.Get(RoutingSection.ScopeOfKeys),
            Secret = SecretOf(reader),
            SecretFile = PathOf(reader.Get(SecretSection.SecretFile)),
            Tls = tls,
            Authority = authority,
            EnableSsl = reader.Switch(EnableSslKey) | tls.AreGiven,
            AllowInsecure = reader.Get(SecuritySection.AllowInsecure),
            Resp = new Endpoint(reader.Get(RespSection.Host), reader.Get(RespSection.Port)),
            RespAnnounced = new Endpoint(reader.Get(RespSection.AnnounceHost), reader.Get(RespSection.AnnouncePort)),
            RespPassword = reader.Get(RespSection.Password),
            AclFile = PathOf(reader.Get(RespSection.AclFile)),
            ClientLimits = ClientSettings.Limits(reader),
            Notifications = reader.Get(RespSection.NotifyKeyspaceEvents),
            RespTls = reader.Get(RespSection.Tls),
            Http = new Endpoint(reader.Get(HttpSection.Host), reader.Get(HttpSection.Port)),
            HttpAllowedHosts = reader.Get(HttpSection.AllowedHosts),
            HttpRequireCredentials = reader.Get(HttpSection.RequireCredentials) == true,
            HttpNeedsRules = reader.Get(HttpSection.RequireCredentials) == false,
            HttpRequireTls = reader.Get(HttpSection.RequireTls) ?? reader.Get(RespSection.Tls),
            Remoting = new Endpoint(reader.Text("akka.remote.dot-netty.tcp.hostname"), reader.Port("akka.remote.dot-netty.tcp.port")),
            SeedNodes = [.. seeds.Select(WithCanonicalHost)],
        };
        Setting[] rest = [.. SettingTable.All.Where(setting => !reader.Parsed.ContainsKey(setting))];
        foreach (var setting in rest) reader.Get(setting);
        // The plugins read their settings themselves.
        return settings with { Values = reader.Parsed, WithoutProperty = [.. rest.Except(PersistenceSection.Top.Settings)] };
    }

    /// <summary>The full path of the data folder.</summary>
    public static string Folder(SettingsReader reader)
    {
        string folder = reader.Get(NodeSection.DataDir);
        if (folder.Length == 0) throw reader.Wrong(NodeSection.DataDir.Key, "a folder");
        if (FileNames.ProblemOfPath(folder) is { } problem) throw new SettingsException($"{NodeSection.DataDir.Key}: {problem}");
        return Path.GetFullPath(folder);
    }

    /// <summary>
    /// One shard per founding node: more shards split the clients into smaller, less efficient quorum rounds. The minimum is three,
    /// because a single node may grow to three, which should need no move.
    /// </summary>
    private static int AutoShards(int founders) => Math.Max(3, founders);

    /// <summary><see cref="SettingsRules"/> reports a malformed address.</summary>
    private static string WithCanonicalHost(string seed) =>
        (seed.IndexOf('@') + 1, seed.LastIndexOf(':')) is ( > 0 and var host, var port) && port > host
            ? seed[..host] + SocketTransport.CanonicalHost(seed[host..port]) + seed[port..]
            : seed;

    private static string PathOf(string file) => file.Length == 0 ? "" : Path.GetFullPath(file);

    private static int? ReadDatabases(SettingsReader reader)
    {
        string key = NodeSection.ReaderDatabases.Key;
        var listed = reader.Get(NodeSection.ReaderDatabases);
        int databases = Reader.DatabasesOf(listed) ?? throw reader.Wrong(key, NodeSection.DatabaseNumbers);
        if (reader.Get(NodeSection.IsReader)) return databases;
        return listed.Count == 0 ? null : throw reader.Wrong(key, "[], or cluster.role = reader");
    }

    private static TlsFiles Tls(SettingsReader reader, AuthorityFiles? authority)
    {
        var given = new TlsFiles(
            PathOf(reader.Get(SecuritySection.Certificate)), PathOf(reader.Get(SecuritySection.Key)), reader.Get(SecuritySection.Password),
            reader.Get(SecuritySection.Verify));
        if (authority is not { IssuesOwn: true }) return given;
        return given is { Key: "", Password: "" }
            ? given with { Certificate = Path.Combine(Folder(reader), AuthorityFiles.IssuedName) }
            : throw new SettingsException("cluster.tls.key and cluster.tls.password need cluster.tls.certificate");
    }

    private static SharedSecrets SecretOf(SettingsReader reader)
    {
        var (textKey, fileKey) = (SecretSection.Secret.Key, SecretSection.SecretFile.Key);
        string text = reader.Get(SecretSection.Secret);
        string file = PathOf(reader.Get(SecretSection.SecretFile));
        try
        {
            if (file.Length == 0)
            {
                var given = new SharedSecrets(text);
                return given.AreNeeded || text.Length == 0 ? given : throw new FormatException("it contains only comments or white space");
            }

            if (text.Length > 0) throw new SettingsException($"{textKey} and {fileKey} are both set: remove one");
            var secrets = new SharedSecrets(TextFile.Read(file));
            return secrets.AreNeeded ? secrets : throw new SettingsException($"{fileKey}: there is no secret in {file}");
        }
        catch (FormatException tooShort)
        {
            throw new SettingsException($"{(file.Length == 0 ? textKey : fileKey)}: {tooShort.Message}");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new SettingsException($"{fileKey}: {e.Message}");
        }
    }
}
