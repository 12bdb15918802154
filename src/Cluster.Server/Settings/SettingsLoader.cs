using System.Collections.Immutable;
using Akka.Configuration;
using Cluster.Actors.Peers.Security;
using Cluster.Actors.Remoting;
using Cluster.Actors.Shards.Core;
using Cluster.Node.SqliteCluster;
using Cluster.Server.Settings;
using Cluster.Server.Settings.Hocon;
using Cluster.Shards.Topology;
using Cluster.Storage;
using Cluster.Storage.Keys;
using Cluster.Storage.Log;
using Cluster.Storage.Platform;
using Cluster.Storage.Slots;
using Cluster.Storage.Threading;
using Cluster.Storage.Time;

namespace Cluster.Node.Configuration;

/// <summary>The loaded configuration.</summary>
/// <param name="AkkaConfig">The ActorSystem's configuration. It omits the seed nodes, because the node decides when to join.</param>
/// <param name="Warnings">One line each, for the log.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record LoadedSettings(ClusterSettings Settings, Config AkkaConfig, ImmutableArray<string> Warnings)
{
    /// <summary>What the user has given, with the highest priority first.</summary>
    internal IReadOnlyList<ConfigLayer> Layers { get; init; } = [];

    /// <inheritdoc cref="SettingsReader.Values"/>
    internal IReadOnlyDictionary<string, string> Values { private get; init; } = new Dictionary<string, string>();

    /// <summary>The key must be one that a node reads. Its value may be a secret.</summary>
    internal string ValueOf(string key) => Values[key];

    internal bool IsGiven(string key) => Layers.Any(layer => layer.Config.HasPath(key));
}

/// <summary>Merges the layers, validates every key and reads the settings.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class SettingsLoader
{
    private const string SeedNodesKey = "akka.cluster.seed-nodes";
    private const string SecretKey = "cluster.secret";
    private const string RespPasswordKey = ClientSettings.PasswordKey;
    private const string TlsPasswordKey = "cluster.tls.password";
    private const string RetiredKey = "cluster.loop-affinity";
    private const string EnableSslKey = "akka.remote.dot-netty.tcp.enable-ssl";
    private const string TrustedRootsKey = "akka.remote.dot-netty.tcp.ssl.trusted-roots-path";

    /// <summary>Cannot be overridden: stored data is unreadable without these bindings.</summary>
    private const string StoredFormats = """
        akka.actor.serializers.cluster-slots = "Cluster.Actors.Slots.SlotSerializer, Cluster.Actors"
        akka.actor.serialization-bindings."Cluster.Actors.Slots.ISlotPayload, Cluster.Actors" = cluster-slots
        """;

    /// <param name="files">Later ones override earlier ones.</param>
    /// <param name="definitions">`key=value`; they override the files, and later ones earlier ones.</param>
    /// <param name="dataDir">Overrides all of them.</param>
    /// <exception cref="SettingsException">With one line for the operator.</exception>
    public static LoadedSettings Load(IReadOnlyList<string> files, IReadOnlyList<string> definitions, string? dataDir) =>
        Load(LayersOf(files, definitions, dataDir));

    internal static Config Reference { get; } = ReadReference();

    /// <summary>The highest priority comes first.</summary>
    internal static List<ConfigLayer> LayersOf(IReadOnlyList<string> files, IReadOnlyList<string> definitions, string? dataDir)
    {
        var layers = new List<ConfigLayer>();
        if (dataDir is not null) layers.Add(new ConfigLayer("--data", Definition.OfText("cluster.data-dir", dataDir)));
        layers.AddRange(definitions.Select(Definition.Parse).Reverse());
        layers.AddRange(files.Select(ConfigLayer.FromFile).Reverse());
        return layers;
    }

    /// <summary>Reads single values before the settings are complete. It knows no set of defaults.</summary>
    internal static SettingsReader Peek(IReadOnlyList<ConfigLayer> layers) => new(Merge(layers).SafeWithFallback(Reference), layers);

    internal static LoadedSettings Load(IReadOnlyList<ConfigLayer> own) => Load(own, out _);

    internal static LoadedSettings Load(IReadOnlyList<ConfigLayer> own, out IReadOnlySet<string> keysRead)
    {
        var warnings = own.SelectMany(layer => layer.Warnings).ToList();
        foreach (var layer in own) CheckKeys(layer, warnings);

        bool namesSet = own.Any(layer => layer.Config.HasPath(DefaultSets.Key));
        var layers = namesSet && DefaultSets.ChosenBy(Peek(own)) is { } set ? [.. own, set] : own;
        var given = Merge(layers);
        var reader = new SettingsReader(given.SafeWithFallback(Reference), layers) { Warnings = warnings };
        PathRules.Check(reader);
        var settings = Read(reader, mayNameShards: own.Any(layer => layer.Config.HasPath("cluster.shards")));
        var merged = AkkaOverrides.Apply(given, layers, reader, settings.EnableSsl);
        PersistenceRules.Check(reader, settings.DataDir);
        keysRead = reader.KeysRead;
        reader.Locating(() => SettingsRules.Check(settings, warnings));
        if (settings.Archive?.Address.Doubt is { } doubt) warnings.Add($"cluster.archive.url {doubt}");
        // Remove the secret so that printing the ActorSystem's configuration does not reveal it.
        var akka = HoconParser.Parse($"""
            {StoredFormats}
            {SeedNodesKey} = []
            {SecretKey} = ""
            {RespPasswordKey} = ""
            {ClientSettings.FirstUsersKey} = []
            {TlsPasswordKey} = ""
            cluster.archive.access-key = ""
            cluster.archive.secret-key = ""
            cluster.archive.heartbeat-url = ""
            {EnableSslKey} = {(settings.EnableSsl ? "on" : "off")}
            """).WithFallback(PersistenceFolders(merged, settings.DataDir)).WithFallback(merged);
        if (settings.Authority is { } authority) akka = akka.WithFallback(Definition.OfText(TrustedRootsKey, authority.Certificates));
        // Flatten to one tree: Akka would re-merge a chain of fallbacks for every section it reads.
        return new LoadedSettings(settings, akka.Root.ToConfig(), [.. warnings]) { Layers = own, Values = reader.Values };
    }

    private static Config Merge(IEnumerable<ConfigLayer> layers) =>
        layers.Aggregate(Config.Empty, (higher, layer) => higher.SafeWithFallback(layer.Config));

    private static Config ReadReference()
    {
        using var resource = new StreamReader(typeof(SettingsLoader).Assembly.GetManifestResourceStream("reference.conf")!);
        return HoconParser.Parse(resource.ReadToEnd());
    }

    private static ClusterSettings Read(SettingsReader reader, bool mayNameShards)
    {
        var seeds = reader.TextList(SeedNodesKey, "a list of addresses, [\"akka.tcp://NAME@HOST:PORT\", …]");
        int expect = BootstrapExpect(reader, seeds.Count);
        int? readDatabases = ReadDatabases(reader);
        var authority = AuthorityFiles.Read(reader);
        var tls = Tls(reader, authority);
        bool hasClientTls = reader.Switch("cluster.resp.tls");
        bool? requiresCredentials = reader.SwitchOrAuto("cluster.http.require-credentials");
        return new ClusterSettings
        {
            Defaults = reader.Text(DefaultSets.Key),
            Name = reader.Text("cluster.name"),
            NodeName = reader.Text("cluster.node-name"),
            DataDir = Folder(reader),
            Region = reader.Text("cluster.region"),
            Shards = ShardsOf(reader, expect),
            NamesShards = mayNameShards && reader.Text("cluster.shards") != "auto",
            Replicas = reader.Integer("cluster.replicas", 1, 7),
            ReadDatabases = readDatabases,
            BootstrapExpect = readDatabases is null ? expect : 0,
            CommitPolicy = CommitPolicyOf(reader),
            Reads = reader.Choice("cluster.reads", ("quorum", ReadMode.Quorum), ("lease", ReadMode.Lease),
                ("auto", BootClock.Instance is null ? ReadMode.Quorum : ReadMode.Lease)),
            ClockDriftPercent = reader.Integer("cluster.clock-drift-percent", 1, 50),
            MaxStaleness = reader.Duration("cluster.max-staleness", TimeSpan.Zero, TimeSpan.FromHours(1)),
            WriteTimeout = reader.Duration("cluster.write-timeout", TimeSpan.FromMilliseconds(100), TimeSpan.FromMinutes(10)),
            CommandTimeLimit = reader.Text("cluster.command-time-limit") == "auto"
                ? null
                : reader.Duration("cluster.command-time-limit", TimeSpan.FromMilliseconds(100), TimeSpan.FromHours(1)),
            ElectionTimeout = reader.Duration("cluster.election-timeout", TimeSpan.FromMilliseconds(100), TimeSpan.FromSeconds(60)),
            TrustClock = reader.Switch("cluster.trust-clock"),
            MaxClockSkew = reader.Duration("cluster.max-clock-skew", TimeSpan.FromMilliseconds(10), TimeSpan.FromMinutes(1)),
            DownAfter = reader.Duration("cluster.down-after", TimeSpan.FromSeconds(1), TimeSpan.FromHours(1)),
            KeepRetiredShards = reader.Duration("cluster.keep-retired-shards", TimeSpan.Zero, TimeSpan.FromDays(365)),
            ReplaceAfter = reader.Duration("cluster.replace-after", TimeSpan.Zero, TimeSpan.FromDays(365)),
            DrainKeepsCopies = reader.Switch("cluster.drain-keeps-copies"),
            SteersClients = reader.Switch("cluster.resp.steer-clients"),
            DiskCheckInterval = reader.Duration("cluster.disk-check-interval", TimeSpan.Zero, TimeSpan.FromMinutes(10)),
            MovesPerNode = reader.Integer("cluster.moves-per-node", 1, 1024),
            BalanceLeadersAfter = reader.Duration("cluster.balance-leaders-after", TimeSpan.Zero, TimeSpan.FromDays(1)),
            CommitLagMax = reader.Duration("cluster.commit-lag-max", TimeSpan.Zero, TimeSpan.FromMinutes(10)),
            CopyBytesPerSecond = reader.Size("cluster.copy-bytes-per-second", 0, 1L << 40),
            Fsync = reader.Choice("cluster.fsync", ("always", FsyncMode.Always), ("interval", FsyncMode.Interval), ("os", FsyncMode.Os)),
            SegmentBytes = reader.Size("cluster.segment-bytes", 64 * 1024, 1L << 30),
            Merge = new MergeOptions
            {
                Ratio = reader.Integer("cluster.merge.garbage-percent", 1, 99) / 100.0,
                MinBytes = reader.Size("cluster.merge.min-bytes", 0, 1L << 40),
                BytesPerSecond = reader.Size("cluster.merge.bytes-per-second", 1024, 1L << 40),
            },
            SlotLimits = new ReplicationSlotLimits(
                reader.Integer("cluster.slots.max-records", 0, int.MaxValue),
                reader.Size("cluster.slots.max-bytes", 0, 1L << 50),
                (long)reader.Duration("cluster.slots.max-idle", TimeSpan.Zero, TimeSpan.FromDays(3650)).TotalMicroseconds),
            WalKeepBytes = reader.Size("cluster.wal-keep-bytes", 0, 1L << 50),
            FreeBytesLow = reader.Size("cluster.free-bytes-low", 0, 1L << 50),
            FreeBytesHigh = reader.Size("cluster.free-bytes-high", 0, 1L << 50),
            ScrubBytesPerSecond = reader.Size("cluster.scrub.bytes-per-second", 0, 1L << 40),
            ScrubInterval = reader.Duration("cluster.scrub.interval", TimeSpan.FromSeconds(1), TimeSpan.FromDays(365)),
            ReserveBytes = reader.Size("cluster.reserve-bytes", 0, 1L << 40),
            MemoryLimit = AutoOrSize(reader, "cluster.memory-limit", MemoryPlan.BytesMin, 1L << 50),
            CacheSize = AutoOrSize(reader, "cluster.cache-size", 1 << 20, CollectionCache.CapacityMax),
            Threads = ThreadSettings.Read(reader),
            DataLimit = ClientSettings.DataLimitOf(reader),
            Archive = ArchiveTarget.Read(reader),
            Buckets = BucketSettings.Read(reader),
            Sqlite = SqliteClusterSettings.Read(reader),
            Telemetry = TelemetrySettings.Read(reader),
            Routing = reader.Choice("cluster.routing", ("forward", Routing.Forward), ("redirect", Routing.Redirect)),
            Identity = reader.Choice("cluster.identity", ("cluster", Identity.Cluster), ("standalone", Identity.Standalone)),
            ReportsHeap = reader.Choice("cluster.used-memory", ("data", false), ("heap", true)),
            RefusesLateSlots = reader.Choice("cluster.slots.unavailable-start", ("later", false), ("refuse", true)),
            FeedsWholeStrings = reader.Choice("cluster.feed-large-strings", ("value", true), ("length", false)),
            AllDatabases = reader.Switch("cluster.all-databases"),
            KeyScope = reader.Choice(
                "cluster.key-scope", ("auto", KeyScope.Auto), ("cluster", KeyScope.Cluster), ("node", KeyScope.Node)),
            Secret = SecretOf(reader, out string secretFile),
            SecretFile = secretFile,
            Tls = tls,
            Authority = authority,
            EnableSsl = reader.Switch(EnableSslKey) | tls.AreGiven,
            AllowInsecure = reader.Switch("cluster.allow-insecure"),
            Resp = new Endpoint(reader.Text("cluster.resp.host"), reader.Port("cluster.resp.port")),
            RespPassword = ClientSettings.Passwords(reader),
            AclFile = PathOf(reader.Text(ClientSettings.AclFileKey)),
            FirstUsers = ClientSettings.FirstUsers(reader),
            RespAcceptsSecret = reader.Switch("cluster.resp.accept-secret"),
            ClientLimits = ClientSettings.Limits(reader),
            Notifications = ClientSettings.Notifications(reader),
            RespTls = hasClientTls,
            RespReadOnly = reader.Switch("cluster.resp.readonly"),
            SentinelPort = reader.Port("cluster.sentinel.port"),
            SentinelMasterName = reader.Text("cluster.sentinel.master-name"),
            RespAnnounced = new Endpoint(reader.Text("cluster.resp.announce-host"), reader.Port("cluster.resp.announce-port")),
            Http = new Endpoint(reader.Text("cluster.http.host"), reader.Port("cluster.http.port")),
            HttpAllowedHosts = reader.TextList("cluster.http.allowed-hosts", "a list of host names"),
            HttpRequireCredentials = requiresCredentials == true,
            HttpFollowsClients = requiresCredentials is null,
            HttpAnonymousWrites = reader.Switch("cluster.http.anonymous-writes"),
            HttpRequireTls = reader.SwitchOrAuto("cluster.http.require-tls") ?? hasClientTls,
            SharedConfig = reader.Switch("cluster.shared-config"),
            Remoting = new Endpoint(reader.Text("akka.remote.dot-netty.tcp.hostname"), reader.Port("akka.remote.dot-netty.tcp.port")),
            SeedNodes = [.. seeds.Select(WithCanonicalHost)],
        };
    }

    /// <summary><see cref="SettingsRules"/> reports a malformed address.</summary>
    private static string WithCanonicalHost(string seed) =>
        (seed.IndexOf('@') + 1, seed.LastIndexOf(':')) is ( > 0 and var host, var port) && port > host
            ? seed[..host] + SocketTransport.CanonicalHost(seed[host..port]) + seed[port..]
            : seed;

    /// <summary>The default folders of the node's persistence plugins.</summary>
    private static Config PersistenceFolders(Config merged, string dataDir)
    {
        var folders = Config.Empty;
        foreach (string plugin in (string[])["journal", "snapshot-store"])
        {
            string key = $"cluster.persistence.{plugin}.folder";
            if (merged.GetString(key, "").Length > 0) continue;
            folders = folders.SafeWithFallback(Definition.OfText(key, Path.Combine(dataDir, "persistence", plugin)));
        }

        return folders;
    }

    internal static string Folder(SettingsReader reader)
    {
        string folder = reader.Text("cluster.data-dir");
        if (folder.Length == 0) throw reader.Wrong("cluster.data-dir", "a folder");
        if (FileNames.ProblemOfPath(folder) is { } problem) throw new SettingsException($"cluster.data-dir: {problem}");
        return Path.GetFullPath(folder);
    }

    private static TlsFiles Tls(SettingsReader reader, AuthorityFiles? authority)
    {
        var given = new TlsFiles(
            PathOf(reader.Text("cluster.tls.certificate")), PathOf(reader.Text("cluster.tls.key")), reader.Text(TlsPasswordKey),
            reader.Switch("cluster.tls.verify"));
        if (authority is not { IssuesOwn: true }) return given;
        return given is { Key: "", Password: "" }
            ? given with { Certificate = Path.Combine(Folder(reader), AuthorityFiles.IssuedName) }
            : throw new SettingsException("cluster.tls.key and cluster.tls.password need cluster.tls.certificate");
    }

    private static string PathOf(string file) => file.Length == 0 ? "" : Path.GetFullPath(file);

    private static SharedSecrets SecretOf(SettingsReader reader, out string file)
    {
        const string fileKey = "cluster.secret-file";
        string text = reader.Text(SecretKey);
        file = reader.Text(fileKey);
        try
        {
            if (file.Length == 0)
            {
                var given = new SharedSecrets(text);
                return given.AreNeeded || text.Length == 0 ? given : throw new FormatException("it contains only comments or white space");
            }

            file = PathOf(file);
            if (text.Length > 0) throw new SettingsException($"{SecretKey} and {fileKey} are both set: remove one");
            var secrets = new SharedSecrets(File.ReadAllText(file));
            return secrets.AreNeeded ? secrets : throw new SettingsException($"{fileKey}: there is no secret in {file}");
        }
        catch (FormatException tooShort)
        {
            throw new SettingsException($"{(file.Length == 0 ? SecretKey : fileKey)}: {tooShort.Message}");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new SettingsException($"{fileKey}: {e.Message}");
        }
    }

    private static WritePolicy CommitPolicyOf(SettingsReader reader)
    {
        const string key = "cluster.commit-policy";
        return WritePolicy.TryParse(reader.Text(key), out var policy)
            ? policy
            : throw reader.Wrong(key, "local, ack-n N, quorum, all or regions N");
    }

    private static int? ReadDatabases(SettingsReader reader)
    {
        const string Key = "cluster.reader-databases", Expected = "a list of numbers from 0 to 15, such as [0, 3]";
        var listed = reader.TextList(Key, Expected);
        int databases = Reader.DatabasesOf(listed) ?? throw reader.Wrong(Key, Expected);
        if (reader.Choice("cluster.role", ("voter", false), ("reader", true))) return databases;
        return listed.Count == 0 ? null : throw reader.Wrong(Key, "[], or cluster.role = reader");
    }

    private static int BootstrapExpect(SettingsReader reader, int seeds) =>
        AutoOrInteger(reader, "cluster.bootstrap-expect", seeds == 0 ? 1 : 0, 0, 100);

    /// <summary>
    /// `auto` is one shard per founding node: more shards split the clients into smaller, less efficient quorum rounds. The minimum is
    /// three, because a single node may grow to three, which should need no move.
    /// </summary>
    private static int ShardsOf(SettingsReader reader, int founders) =>
        AutoOrInteger(reader, "cluster.shards", Math.Max(3, founders), 1, ThreadPlan.ShardsMax);

    private static long? AutoOrSize(SettingsReader reader, string key, long min, long max) =>
        reader.Text(key).Equals("auto", StringComparison.OrdinalIgnoreCase) ? null : reader.Size(key, min, max);

    internal static int AutoOrInteger(SettingsReader reader, string key, int auto, int min, int max)
    {
        if (reader.Text(key) == "auto") return auto;
        try
        {
            return reader.Integer(key, min, max);
        }
        catch (SettingsException)
        {
            throw reader.Wrong(key, $"auto or a whole number from {min} to {max}");
        }
    }

    private static void CheckKeys(ConfigLayer layer, List<string> warnings)
    {
        foreach (string path in KeyPaths.Of(layer.Config))
        {
            if (layer.IsFile && layer.Config.GetValue(path) is SourceValue { Doubt: { } doubt })
                warnings.Add(Located($"the value of {path} {doubt}"));
            if (path.StartsWith("akka.", StringComparison.Ordinal))
            {
                if (!Reference.HasPath(path) && !AkkaKeys.IsKnown(path))
                    warnings.Add(Located($"{path} is not a known key; the nearest is {AkkaKeys.Nearest(path)}"));
                continue;
            }

            if (path == RetiredKey) warnings.Add(Located($"{path} no longer has an effect"));
            if (path == RetiredKey || Known.Value.Contains(path)) continue;
            if (Known.Value.FirstOrDefault(known => known.StartsWith(path + ".", StringComparison.Ordinal)) is { } child)
                throw new SettingsException(Located($"{path} is a group of keys, such as {child}, and cannot have a value"));
            string meant = Known.Value.Contains("cluster." + path) ? "cluster." + path : EditDistance.Nearest(path, Known.Value);
            throw new SettingsException(Located($"unknown key {path}; did you mean {meant}?"));

            string Located(string problem) => $"{layer.Origin}: {problem}{layer.LineOf(path)}";
        }
    }

    private static readonly Lazy<SortedSet<string>> Known = new(() =>
        new SortedSet<string>(KeyPaths.Of(Reference).Where(path => path.StartsWith("cluster.", StringComparison.Ordinal)),
            StringComparer.Ordinal));
}
