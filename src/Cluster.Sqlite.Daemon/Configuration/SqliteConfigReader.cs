using System.Globalization;
using System.Net;
using System.Text.RegularExpressions;
using Cluster.Platform;
using Cluster.Platform.Files;
using Cluster.Server.Logging;
using Cluster.Server.Settings;
using Cluster.Sqlite.Replication;
using ClusterConnections;
using YamlDotNet.Core;
using YamlDotNet.RepresentationModel;
using static Cluster.Sqlite.SqliteReplicatorOptions;

namespace Cluster.Sqlite.Daemon.Configuration;

/// <summary>Reads a litestream.yml. Errors and warnings name the file, the line and the key.</summary>
internal static partial class SqliteConfigReader
{
    public static SqliteConfig ReadFile(string path, bool expandVariables)
    {
        path = SqliteConfig.ExpandPath(path);
        if (!File.Exists(path)) throw new SettingsException($"config file not found: {path}");
        return Read(path, TextFile.Read(path), expandVariables ? Environment.GetEnvironmentVariable : null);
    }

    /// <summary>Without <paramref name="environment"/>, variables are not expanded.</summary>
    public static SqliteConfig Read(string file, string text, Func<string, string?>? environment)
    {
        text = text.Replace("\r\n", "\n", StringComparison.Ordinal).Replace('\r', '\n');
        List<string> warnings = [];
        if (environment is not null) text = ExpandVariables(file, text, environment, warnings);
        var top = new YamlSection(file, "", ParseYaml(file, text));
        var options = ReadReplicaSchedule(top, ReadDefaults(top));
        var replica = ReplicaConfigReader.ReadShared(top);
        List<DatabaseConfig> databases = [];
        List<FolderConfig> folders = [];
        foreach (var entry in top.Sections("dbs"))
        {
            var database = ReadDatabase(entry, options, replica);
            if (ReadFolder(entry, database) is { } folder) folders.Add(folder);
            else if (databases.Exists(other => FileNames.Comparer.Equals(other.Path, database.Path)))
                throw entry.Error("path", $"{database.Path} is listed twice");
            else databases.Add(database);
        }

        return ReadProcess(top) with
        {
            Databases = databases,
            Folders = folders,
            Defaults = options,
            ReplicaOf = url => ReplicaConfigReader.Complete(ReplicaConfigReader.ParseUrl(url), replica),
            Warnings = [.. warnings, .. top.Warnings(), .. top.UnknownKeys().Select(item => Warning(item.Section, item.Key, item.Nearest))],
        };
    }

    private static string ExpandVariables(string file, string text, Func<string, string?> environment, List<string> warnings) =>
        string.Join('\n', text.Split('\n').Select((line, index) => line.TrimStart() is ['#', ..] ? line : Variable().Replace(line, match =>
        {
            string name = match.Groups["name"].Value;
            if ((name == "PID" ? $"{Environment.ProcessId}" : environment(name)) is { } value) return value;
            string cause = name.Split(':', '-') is [var bare, _, ..] ? $"a default for ${bare} is not supported" : $"${name} is not set";
            warnings.Add($"{file}:{index + 1}: {cause}; the variable is replaced by nothing.");
            return "";
        })));

    private static YamlNode? ParseYaml(string file, string text)
    {
        try
        {
            var yaml = new YamlStream();
            yaml.Load(new StringReader(text));
            return yaml.Documents.FirstOrDefault()?.RootNode;
        }
        catch (Exception e) when (e is YamlException or InvalidOperationException or ArgumentException)
        {
            // The parser reports a tab at the start of the value before it.
            int tab = Array.FindIndex(text.Split('\n'), line => line.TrimStart(' ').StartsWith('\t') && line.Trim() is [not '#', ..]);
            if (tab >= 0) throw new SettingsException($"{file}:{tab + 1}: invalid YAML: indent with spaces, not with tabs");
            int space = Array.FindIndex(text.Split('\n'), line => line.Split('#')[0].Any(c => c > 127 && char.IsWhiteSpace(c)));
            if (space >= 0) throw new SettingsException($"{file}:{space + 1}: invalid YAML: replace the no-break or other special space");
            throw new SettingsException(
                e is YamlException at ? $"{file}:{at.Start.Line}: invalid YAML: {e.Message}" : $"{file}: invalid YAML");
        }
    }

    private static string Warning(YamlSection section, string key, string? nearest)
    {
        string suggestion = nearest is null ? "" : $" Did you mean `{nearest}`?";
        if (EncryptionKey().IsMatch($"{section.PathOf(key)}.{nearest}"))
            throw section.Error(key, $"unknown key. Ignoring it could leave a replica unencrypted.{suggestion}");
        return section.Describe(key, $"unknown key, ignored.{suggestion}");
    }

    private static SqliteConfig ReadProcess(YamlSection top)
    {
        var (socket, logging, defaults) = (top.Section("socket"), top.Section("logging"), new SqliteConfig());
        logging.Ignore("source");
        string socketPath = SqliteConfig.ExpandPath(socket.Text("path") ?? SqliteConfig.DefaultSocketPath);
        return new SqliteConfig
        {
            MetricsAddress = top.Parse("addr", "an address such as :9090 or 0.0.0.0:9090", AddressOf),
            SocketPath = socket.Flag("enabled") == true ? socketPath : null,
            SocketMode = socket.Parse("permissions", "an octal mode such as 0600", ModeOf) ?? defaults.SocketMode,
            HeartbeatUrl = top.Parse("heartbeat-url", "an http:// or https:// URL", text =>
                Uri.TryCreate(text, UriKind.Absolute, out var url) && url.Scheme is "http" or "https" ? url : null),
            HeartbeatInterval = top.Duration("heartbeat-interval", min: "1m") ?? defaults.HeartbeatInterval,
            Exec = top.Text("exec"),
            LogLevel = logging.Parse("level", LogLevels.Names, LogLevels.Parse) ?? defaults.LogLevel,
            LogsJson = logging.Parse<bool?>("type", "text, pretty or json", text =>
                text.ToLowerInvariant() switch { "json" => true, "text" or "pretty" => false, _ => null }) ?? false,
            LogsToStandardError = logging.Flag("stderr") ?? false,
        };
    }

    private static SqliteReplicatorOptions ReadDefaults(YamlSection top)
    {
        var (snapshot, levels, defaults) = (top.Section("snapshot"), top.Sections("levels"), new SqliteReplicatorOptions());
        if (levels.Length > LevelsMax) throw top.Error("levels", $"at most {LevelsMax} levels are possible");
        return new SqliteReplicatorOptions
        {
            Levels = top.Has("levels")
                ? [.. levels.Select(level => level.Duration("interval") ?? throw level.Error("interval", "is required"))]
                : defaults.Levels,
            SnapshotInterval = snapshot.Duration("interval") ?? defaults.SnapshotInterval,
            SnapshotRetention = snapshot.Duration("retention") ?? defaults.SnapshotRetention,
            ValidationInterval = top.Section("validation").Duration("interval", min: "0") ?? defaults.ValidationInterval,
            Level0Retention = top.Duration("l0-retention", min: "0") ?? defaults.Level0Retention,
            Level0RetentionCheckInterval = top.Duration("l0-retention-check-interval") ?? defaults.Level0RetentionCheckInterval,
            VerifyCompaction = top.Flag("verify-compaction") ?? false,
            ShutdownSyncTimeout = top.Duration("shutdown-sync-timeout", min: "0", TimerMax) ?? defaults.ShutdownSyncTimeout,
            ShutdownSyncInterval = top.Duration("shutdown-sync-interval", max: TimerMax) ?? defaults.ShutdownSyncInterval,
        };
    }

    /// <summary>`snapshot-interval`, and `retention` as a duration, are the keys of Litestream 0.3.</summary>
    private static SqliteReplicatorOptions ReadReplicaSchedule(YamlSection section, SqliteReplicatorOptions options)
    {
        options = section.HasSection("retention")
            ? options with { RetentionEnabled = section.Section("retention").Flag("enabled") ?? true }
            : options with { SnapshotRetention = section.Duration("retention") ?? options.SnapshotRetention };
        return options with
        {
            SyncInterval = section.Duration("sync-interval", max: TimerMax) ?? options.SyncInterval,
            ValidationInterval = section.Duration("validation-interval", min: "0") ?? options.ValidationInterval,
            SnapshotInterval = section.Duration("snapshot-interval") ?? options.SnapshotInterval,
            LeaseDuration = section.Duration("lease-duration", min: "1s", TimerMax) ?? options.LeaseDuration,
        };
    }

    private static DatabaseConfig ReadDatabase(YamlSection entry, SqliteReplicatorOptions options, ReplicaOptions defaults)
    {
        if (entry.Has("path") == entry.Has("dir")) throw entry.Error("path", "exactly one of path and dir is required");
        var replicas = entry.Has("replica") ? [entry.Section("replica"), .. entry.Sections("replicas")] : entry.Sections("replicas");
        if (replicas is not [var replica]) throw entry.Error("replica", $"a database needs exactly one replica, not {replicas.Length}");
        if (entry.Number("min-checkpoint-page-count") < 1) throw entry.Error("min-checkpoint-page-count", "must be at least 1");

        options = ReadReplicaSchedule(replica, options) with
        {
            MetaPath = entry.Text("meta-path") is { } meta ? SqliteConfig.ExpandPath(meta) : null,
            GivenMonitorInterval = entry.Duration("monitor-interval", max: TimerMax) ?? options.GivenMonitorInterval,
            CheckpointInterval = entry.Duration("checkpoint-interval", min: "0") ?? options.CheckpointInterval,
            BusyTimeout = entry.Duration("busy-timeout", min: "0", TimerMax) ?? options.BusyTimeout,
            CheckpointPages = entry.Number("min-checkpoint-page-count") ?? options.CheckpointPages,
            TruncatePages = entry.Number("truncate-page-n") is { } pages and not 0 ? Math.Max(0, pages) : options.TruncatePages,
        };
        return new(SqliteConfig.ExpandPath(entry.Text("path") ?? entry.Text("dir")!), ReplicaConfigReader.Read(replica, defaults), options);
    }

    private static FolderConfig? ReadFolder(YamlSection entry, DatabaseConfig root)
    {
        bool watch = entry.Flag("watch") ?? false, recursive = entry.Flag("recursive") ?? false;
        bool restores = entry.Flag("restore-if-db-not-exists") ?? false;
        if (!entry.Has("dir")) return watch || entry.Has("pattern") ? throw entry.Error(watch ? "watch" : "pattern", "needs dir") : null;
        var pattern = entry.Parse("pattern", "a pattern for file names such as \"*.db\"", FolderConfig.ParsePattern);
        return new FolderConfig(root, pattern ?? throw entry.Error("pattern", "is required with dir"), recursive, watch, restores);
    }

    private static IPEndPoint? AddressOf(string text)
    {
        if (!HostAndPort.TryParse(text, out var address)) return null;
        if (address.Host is "" or "localhost") return new IPEndPoint(IPAddress.Loopback, address.Port);
        return IPAddress.TryParse(address.Host, out var ip) ? new IPEndPoint(ip, address.Port) : null;
    }

    private static UnixFileMode? ModeOf(string text) => OctalMode().IsMatch(text) ? (UnixFileMode)Convert.ToInt32(text[^3..], 8) : null;

    [GeneratedRegex(@"\$(\{(?<name>[^}\n]+)\}|(?<name>[A-Za-z_][A-Za-z0-9_]*))")]
    private static partial Regex Variable();

    [GeneratedRegex("^(0o?)?[0-7]{3}$")]
    private static partial Regex OctalMode();

    [GeneratedRegex(@"(^|\.)age\b|recipient|identit|encrypt", RegexOptions.IgnoreCase)]
    private static partial Regex EncryptionKey();
}
