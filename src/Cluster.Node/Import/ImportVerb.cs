using System.CommandLine;

namespace Cluster.Node.Import;

/// <summary>`import`: brings the data of Redis or Valkey into a running cluster (docs/redis/moving.md).</summary>
internal sealed class ImportVerb
{
    private readonly Argument<string?> _source = new("source")
    {
        Description = "An RDB file, an append-only file or folder, or redis://[[USER]:PASSWORD@]HOST:PORT (rediss:// for TLS). "
            + $"The password may be in {SourceAddress.PasswordVariable} instead.",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private readonly Option<string?> _into = new("--into")
    {
        Description = "Address of any node, or of several with commas between them.",
        HelpName = "HOST:PORT",
    };

    private readonly Option<string[]> _databases = DatabaseMap.Option();
    private readonly Option<string[]> _only = Many("--only-db", "N", "Takes only this database of the source; may be repeated.");
    private readonly Option<string[]> _match = Many("--match", "PATTERN", "Takes only keys like 'user:*'; may be repeated.");
    private readonly Option<bool> _scan = Flag("--scan", "Reads a server by SCAN and DUMP, even if it allows PSYNC.");
    private readonly Option<int?> _scanRate = new("--scan-rate")
    {
        Description = "The most keys per second that a scan reads. Each key costs the source three or four commands.",
        HelpName = "KEYS",
    };

    private readonly Option<bool> _strict = Flag("--strict", "Fails if the source's commands combine keys of different shards.");
    private readonly Option<bool> _dryRun = Flag("--dry-run", "Writes nothing, and names what cannot come.");
    private readonly Option<bool> _replace = Flag("--replace", "Replaces existing keys and libraries by those of an RDB file.");
    private readonly Option<bool> _flush = Flag("--flush", "Allows emptying the databases that the source uses, and the functions.");
    private readonly Option<bool> _partial = Flag("--partial", "Leaves out what cannot come, and reads a file up to its damage.");
    private readonly Option<bool> _follow = Flag("--follow", "Keeps following a server. Ctrl-C finishes the move once it is in step.");
    private readonly Option<bool> _verify = Flag("--verify", "Only compares both sides; with --follow, after the move has finished.");
    private readonly Option<bool> _finish = Flag("--finish", "Ends an interrupted move where it is, without its source.");
    private volatile LiveImport? _move;

    public static Command Create() => new ImportVerb().Build();

    private static Option<bool> Flag(string name, string description) => new(name) { Description = description };

    private static Option<string[]> Many(string name, string value, string description) =>
        new(name) { Description = description, HelpName = value, DefaultValueFactory = _ => [] };

    private static void Finish(TargetCluster cluster, ImportOptions options)
    {
        using var claim = new ImportClaim(cluster, options, mayContinue: _ => true);
        string? source = claim.Record.Source;
        claim.Finish();
        options.Log.Say(source is null ? "no move was unfinished" : $"ended the import of {source} with what had arrived");
    }

    private static void ReadServers(SourceServers servers, Comparison? comparison, Inventory found, ImportOptions options)
    {
        var (masters, keys) = (servers.FirstMasters(), comparison?.Source ?? new KeySink());
        comparison?.AllowsLaterExpiry = Array.Exists(masters, master => master.SendsRelativeTimes);
        SourceNode[] unread = [.. masters.SkipWhile(master => !options.Scans && TryCopy(master))];
        if (unread is not []) Scan();

        // This also counts the source's evictions. It may have closed idle connections meanwhile.
        servers.Dispose();
        var later = servers.Masters();
        if (unread is not []) SourceServers.CheckSame(masters, later);

        void Scan()
        {
            using var scan = new SourceScan(servers.Address, options);
            var libraries = scan.Libraries(unread, found) ?? [];
            libraries.ForEach(keys.AddLibrary);
            found.Libraries += libraries.Count;
            foreach (var key in unread.SelectMany(master => scan.Keys(master, found)))
            {
                comparison?.AllowsLaterExpiry |= !scan.HasExactTimes;
                scan.TryPass(key, keys, found);
            }
        }

        bool TryCopy(SourceNode master)
        {
            using var connection = new ReplicaConnection(servers.Address, master, options);
            try
            {
                ReplicaConnection.AskForCopies(connection);
                connection.Copy(keys, found);
                return true;
            }
            catch (NoReplicaException e)
            {
                options.Log.Say($"{e.Message}: reading by SCAN and DUMP");
                return false;
            }
        }
    }

    private static bool DryRun(string source, SourceServers? servers, ImportOptions options)
    {
        var found = new Inventory();
        if (servers is null)
        {
            using var files = new SourceFiles(source);
            return FileImport.Check(files, found, options) || (files.Damage is null ? false : throw new ImportException(files.Damage));
        }

        ReadServers(servers, comparison: null, found, options);
        found.Report(options.Log);
        options.Log.Say("the commands that the source will send during a move are not checked");
        return !found.HasObstacles;
    }

    private static bool Verify(string source, SourceServers? servers, TargetCluster cluster, ImportOptions options)
    {
        using var comparison = new Comparison(cluster, options);
        var found = new Inventory();
        if (servers is null)
        {
            using var files = new SourceFiles(source);
            files.Read("checking", new KeySink(), replay: null, found, options);
            if (files.Damage is not null) throw new ImportException(files.Damage);
            if (found.Commands > 0) throw new NodeRefusedException("--verify needs an RDB file or a server, and this file has commands");
            files.Read("comparing", comparison.Source, replay: null, new Inventory(), options);
        }
        else ReadServers(servers, comparison, found, options);

        found.ReportObstacles(options.Log);
        options.Map.Selection.CheckFound(found.Keys.Sum() > 0);
        return comparison.Complete(!found.LacksLibraries) && (options.IsPartial || !found.HasObstacles);
    }

    private Command Build()
    {
        var command = new Command("import", "Brings in the data of Redis or Valkey, from its files or while it runs.")
        {
            _source, _into, _databases, _only, _match, _dryRun, _replace, _flush, _partial, _follow, _scan, _scanRate, _strict, _verify,
            _finish,
        };
        command.SetAction(async (parsed, cancellation) =>
        {
            using var signals = new StopSignals(HangUp.Stops);
            using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            var running = ImportAction.RunAsync(parsed, log => Run(parsed, log, stop.Token), () => _move is not { HasBegun: true } ? ""
                : "Until a move is finished, its keys do not expire: run the command again, or `cluster import --finish`");
            var signal = signals.Received.ReadAsync(CancellationToken.None).AsTask();
            if (await Task.WhenAny(running, signal).ConfigureAwait(false) == signal
                && !(signal.Result == StopSignals.SIGINT && _move?.TryEnd() == true))
            {
                await stop.CancelAsync().ConfigureAwait(false);
            }

            return await running.ConfigureAwait(false);
        });
        return command;
    }

    private bool Run(ParseResult parsed, ImportLog log, CancellationToken stop)
    {
        var selection = new Selection(parsed.GetValue(_only)!, parsed.GetValue(_match)!);
        var options = new ImportOptions(new DatabaseMap(parsed.GetValue(_databases)!) { Selection = selection }, log, stop)
        {
            Replaces = parsed.GetValue(_replace), Flushes = parsed.GetValue(_flush), IsPartial = parsed.GetValue(_partial),
            Scans = parsed.GetValue(_scan), ScanRate = parsed.GetValue(_scanRate), IsStrict = parsed.GetValue(_strict),
        };
        if (options.ScanRate < 1) throw new NodeRefusedException($"--scan-rate needs at least 1 key per second, got {options.ScanRate}");
        var (source, follows, verifies) = (parsed.GetValue(_source), parsed.GetValue(_follow), parsed.GetValue(_verify));
        if (parsed.GetValue(_finish) ? source is not null || verifies || parsed.GetValue(_dryRun) || !selection.IsAll : source is null)
            throw new NodeRefusedException("name a file, a folder or redis://HOST:PORT to import. --finish takes nothing but --into");
        using var servers = source?.Contains("://") == true ? new SourceServers(new SourceAddress(source.Trim()), log) : null;
        string? ofServers = follows ? "--follow" : options.Scans ? "--scan" : options.ScanRate is null ? null : "--scan-rate";
        if (ofServers is not null && servers is null)
            throw new NodeRefusedException($"{ofServers} needs a running server: redis://HOST:PORT");

        bool isSound = Run(parsed, source, servers, options);
        if (servers is not { Evictions.Count: > 0 and var evicted }) return isSound;
        string advice = options.IsPartial ? "" : ". Raise its maxmemory, or accept that with --partial";
        log.Say($"the source has evicted {evicted} keys while it was read{advice}");
        return isSound && options.IsPartial;
    }

    private bool Run(ParseResult parsed, string? source, SourceServers? servers, ImportOptions options)
    {
        var (follows, verifies) = (parsed.GetValue(_follow), parsed.GetValue(_verify));
        if (parsed.GetValue(_dryRun) && parsed.GetValue(_into) is null) return DryRun(source!, servers, options);

        string into = parsed.GetValue(_into) ?? throw new NodeRefusedException("--into HOST:PORT must name a node of the cluster");
        var cluster = new TargetCluster(into, "--into", options.Log, options.Stop);
        options.Map.Count = cluster.DatabaseCount;
        options = options with { LacksJson = cluster.LacksJson };
        if (follows || !verifies) options = options with { Shards = TargetShard.MapOf(TargetShard.FindAll(cluster)) };
        if (parsed.GetValue(_dryRun)) return DryRun(source!, servers, options);
        bool objects = false;
        if (source is null) Finish(cluster, options);
        else if (servers is null && !verifies) FileImport.Run(source, cluster, options);
        else if (servers is not null && (follows || !verifies))
        {
            var masters = servers.FirstMasters();
            (_move = new LiveImport(servers, cluster, options)).Run(masters, follows);
            (objects, _move) = (options.IsStrict && _move.Objection is not null, null);
        }

        return (!verifies || Verify(source!, servers, cluster, options)) && !objects;
    }
}
