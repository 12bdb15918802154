using System.CommandLine;
using Cluster.Commands.Execution;
using Cluster.Node.Feeds;
using Cluster.Node.Verbs;
using Cluster.Platform;
using Cluster.Sqlite;

namespace Cluster.Node.Import;

/// <summary>`export`: writes the keys and functions of a running cluster as an RDB file, or into a server (docs/redis/moving.md).</summary>
internal static class ExportVerb
{
    private static readonly Dictionary<string, int> Versions = new()
    {
        ["redis-6"] = DumpFormat.Redis5, ["redis-7.0"] = DumpFormat.Redis70, ["redis-7.2"] = DumpFormat.Redis72,
        ["redis-7.4"] = DumpFormat.Redis74, ["redis-8"] = DumpFormat.Redis74, ["valkey-8"] = DumpFormat.Redis72,
        ["redis-8.8"] = DumpFormat.Redis88, ["valkey-9"] = DumpFormat.Valkey9,
    };

    public static Command Create()
    {
        var file = new Argument<string?>("file") { Description = "The RDB file to create.", Arity = ArgumentArity.ZeroOrOne };
        var (at, databases) = (SharedOptions.At(), DatabaseMap.Option());
        var reader = new Option<string?>("--for") { Description = "The server that will load it; by default any from Redis 7.0 on." };
        var replace = new Option<bool>("--replace") { Description = "Replaces an existing file." };
        reader.AcceptOnlyFromAmong([.. Versions.Keys]);
        var follow = new Option<bool>("--follow") { Description = "Keeps the server of --into equal to the cluster. Resumes if repeated." };
        var finish = new Option<bool>("--finish") { Description = "Ends --follow: applies the last writes, and turns expiry on." };
        var detach = new Option<bool>("--detach") { Description = "Ends --follow without the cluster: only turns expiry on." };
        var into = new Option<string?>("--into") { Description = "An empty Redis or Valkey, or its URL.", HelpName = "HOST:PORT" };
        var command = new Command("export", "Writes an RDB file that Redis and Valkey load, or keeps one of them up to date.")
        {
            file, at, reader, databases, replace, follow, finish, detach, into,
        };
        command.SetAction((parsed, cancellation) => ImportAction.RunAsync(parsed, log =>
        {
            using var signals = new StopSignals(cancellation);
            int modes = new[] { follow, finish, detach }.Count(parsed.GetValue);
            if (parsed.GetValue(into) is not null || modes > 0 || parsed.GetValue(file) is null)
            {
                if (parsed.GetValue(file) is not null || parsed.GetValue(into) is not { } target || modes != 1)
                    throw new NodeRefusedException("expected a file, or --into HOST:PORT with one of --follow, --finish and --detach");
                if (Array.Find<Option>([reader, databases, replace], option => parsed.GetResult(option) is { Implicit: false }) is { } odd)
                    throw new NodeRefusedException($"{odd.Name} is only for an export into a file");
                if (parsed.GetValue(detach)) return LiveExport.Detach(target, log, signals.Token);
                LiveExport.Run(parsed.GetValue(at)!, target, parsed.GetValue(finish), log, signals.Token);
                return true;
            }

            var (path, map) = (parsed.GetValue(file)!, new DatabaseMap(parsed.GetValue(databases)!) { Count = Databases.CountMax });
            if (path is "" or "-" || !FileStatus.Of(path).IsOrdinaryOrMissing || Path.GetFullPath(path).Split('/') is ["", "dev", _])
                throw new NodeRefusedException($"expected the name of an ordinary file, got '{path}'");
            if (new FileInfo(path).LinkTarget is not null) path = SqliteRestore.FullPath(path);
            if (File.Exists(path) && !parsed.GetValue(replace)) throw new NodeRefusedException($"{path} exists; --replace replaces it");
            var cluster = new TargetCluster(parsed.GetValue(at)!, "--at", log, signals.Token);
            Export(cluster, path, map, parsed.GetValue(reader) is { } name ? Versions[name] : null);
            return true;
        }, () => parsed.GetValue(into) is null ? "No file was written" : "The same command resumes once the cause is gone"));
        return command;
    }

    /// <summary>The file gets its name only when it is whole and on disk.</summary>
    private static void Export(TargetCluster cluster, string path, DatabaseMap map, int? version)
    {
        string part = path + ".part";
        if (new FileInfo(part).LinkTarget is not null || !FileStatus.Of(part).IsOrdinaryOrMissing)
            throw new NodeRefusedException($"{part} is in the way, and is no ordinary file");
        var options = new FileStreamOptions
        {
            Mode = FileMode.Create, Access = FileAccess.ReadWrite, Share = FileShare.None, BufferSize = 1 << 20,
        };
        const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        if (!OperatingSystem.IsWindows()) options.UnixCreateMode = OwnerOnly;
        using var file = new FileStream(part, options);
        try
        {
            if (!OperatingSystem.IsWindows()) File.SetUnixFileMode(part, File.Exists(path) ? File.GetUnixFileMode(path) : OwnerOnly);
            var export = new FileSink(new RdbWriter(file, version ?? DumpFormat.Redis70), map, version);
            export.Write(cluster);
            file.Flush();
            CurrentPlatform.Sync(file.SafeFileHandle, file.Name);
            long bytes = file.Length;
            if (OperatingSystem.IsWindows()) file.Dispose();
            File.Move(file.Name, path, overwrite: true);
            cluster.Log.Say($"exported {export.Keys} keys to {path} ({bytes} bytes)");
            cluster.Log.Say("each key is as it was at one moment of the export; the file is one snapshot only if no client wrote");
        }
        finally
        {
            if (OperatingSystem.IsWindows()) file.Dispose();
            File.Delete(file.Name);
        }
    }

    /// <param name="version">Null unless the user has chosen one. Only then may anything be left out.</param>
    private sealed class FileSink(RdbWriter file, DatabaseMap map, int? version) : KeySink
    {
        private long _withoutTimes, _withoutOptions, _documents;

        public long Keys { get; private set; }

        public void Write(TargetCluster cluster)
        {
            using var reader = new ClusterReader(cluster);
            var libraries = reader.Libraries();
            if (version != DumpFormat.Redis5) libraries.ForEach(source => file.WriteLibrary(source));
            else if (libraries.Count > 0) cluster.Log.Say($"left out {libraries.Count} function libraries, which that server cannot hold");
            for (int database = 0; database < cluster.DatabaseCount; database++)
            {
                // A scan may repeat a key, and Redis does not load a file that does.
                HashSet<(ulong, ulong)> seen = [];
                foreach (var names in reader.Scan(database))
                {
                    reader.Read(database, names.Where(name => seen.Add(ValueDigest.OfName(0, name))), this);
                    cluster.Log.Show($"exported {Keys} keys");
                }
            }

            file.End();
            if (_withoutTimes > 0) cluster.Log.Say($"the fields of {_withoutTimes} hashes will not expire on that server");
            if (_withoutOptions > 0)
                cluster.Log.Say($"{_withoutOptions} streams lose their idempotent IDs, and their released entries get a consumer");
            if (_documents > 0) cluster.Log.Say($"{_documents} keys are JSON, so a server needs a JSON module to load the file");
        }

        public override IValueSink Begin(scoped in KeyHeader key)
        {
            if (key.HasFieldTimes && version is null)
                throw new ImportException(
                    $"{ImportException.Quote(key.Name)} has expiring fields, which Redis and Valkey store differently: "
                    + "choose --for redis-7.4 or --for valkey-9, or --for redis-7.0 to leave their times out");
            if (key.HasStreamOptions && version is null)
                throw new ImportException(
                    $"{ImportException.Quote(key.Name)} has idempotent producers or released entries, which only Redis 8.8 stores: "
                    + "choose --for redis-8.8, or another --for to leave that out");
            int database = map.Of(key.Database) ?? throw new ImportException(map.Homeless(key.Database));
            var type = key.HasStreamOptions && version == DumpFormat.Redis88 ? DumpType.StreamWithReleases
                : DumpTypes.For(key.Type, key.HasFieldTimes, version ?? DumpFormat.Redis70);
            return file.BeginKey(database, key.Name, key.ExpiresAt, type);
        }

        public override void EndPart() => file.Spill();

        public override void End(scoped in KeyHeader key)
        {
            file.EndKey();
            Keys++;
            if (key.Type == KeyType.Json) _documents++;
            if (key.HasFieldTimes && version < DumpFormat.Redis74) _withoutTimes++;
            if (key.HasStreamOptions && version != DumpFormat.Redis88) _withoutOptions++;
        }
    }
}
