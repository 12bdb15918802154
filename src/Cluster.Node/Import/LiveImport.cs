using System.Runtime.ExceptionServices;

namespace Cluster.Node.Import;

/// <summary>
/// Keeps a cluster in step with a running source, with one <see cref="Follower"/> for each master (docs/design/import.md).
/// After any break all of them start again from what the shards have stored, as a new process would.
/// Where the source takes no replica, a <see cref="ScanMirror"/> does their work.
/// </summary>
internal sealed class LiveImport(SourceServers source, TargetCluster cluster, ImportOptions options)
{
    private const int RoundMillis = 500, SmallBacklogBytes = 16 << 20;

    /// <summary>Each copy burdens the source. After this many in a row that never came into step, another will not either.</summary>
    private const int CopiesMax = 3;

    /// <summary>At the end of a scan, one pass takes the last writes, and the next confirms them. The rest allow for stragglers.</summary>
    private const int LastPassesMax = 4, RestMillisMin = 1000;

    private readonly List<Lane> _lanes = [];
    private readonly List<ReplicaConnection> _connections = [];
    private readonly List<Follower> _followers = [];
    private volatile bool _isInStep, _ends;
    private bool _hasCopied, _scans;
    private int _copies;

    /// <summary>The cluster has an unfinished move, of this run or an earlier one.</summary>
    public bool HasBegun { get; private set; }

    /// <summary>After the move: why the source's clients may fail on the cluster.</summary>
    public string? Objection { get; private set; }

    /// <summary>Asks it to take the source's last commands and finish. Returns false if it is too far behind. Any thread.</summary>
    public bool TryEnd() => _isInStep && (_ends = true);

    public void Run(SourceNode[] first, bool follows)
    {
        _ends = !follows;
        try
        {
            Move(first[0], stale: null);
        }
        catch (ObstacleException e) when (options.Flushes && !_hasCopied && !_scans)
        {
            // The new claim fences the batches that are still under way.
            Move(first[0], e.Message);
        }
    }

    private void Move(SourceNode first, string? stale)
    {
        using var claim = new ImportClaim(cluster, options,
            record => record.Map == $"{options.Map}" && (record.Source == source.Address.Seed || IsSuccessor(first, record)), waits: true);
        using var mirror = new ScanMirror(source, claim, options);
        _scans = options.Scans || claim.Record.Layout == ScanMirror.Layout;
        HasBegun = claim.Record.Source is not null;
        source.Evictions.Resume(claim.Record.EvictedAtStart);
        for (string? failure = null; !claim.Record.IsFinishing; options.Stop.WaitHandle.WaitOne(RoundMillis))
        {
            try
            {
                options.Stop.ThrowIfCancellationRequested();
                var masters = source.Masters();
                if (_scans)
                {
                    mirror.Begin(masters);
                    HasBegun = true;
                    Scan(mirror);
                    break;
                }

                foreach (var master in masters) _connections.Add(new ReplicaConnection(source.Address, master, options));
                if (!claim.IsTaken && !TryTake(claim, masters)) continue;
                Prepare(claim, masters, stale);
                (stale, failure) = (null, null);
                Follow(claim, masters);
                break;
            }
            catch (NoReplicaException e)
            {
                if (claim.Record.Source is not null) throw new ImportException($"{e.Message}. With --scan, the move goes on without it");
                options.Log.Say(e.Message);
                _scans = true;
            }
            catch (StaleCopyException e)
            {
                stale = e.Message;
            }
            catch (ObstacleException e) when ((_hasCopied || !options.Flushes) && _lanes.Exists(lane => IsCopied(lane, claim)))
            {
                throw new ImportException($"{e.Message}. The move cannot resume past this: keep the source's clients from sending it, and "
                    + "add --flush for a new copy. Or add --scan, which copies values and no commands. "
                    + "To give up or to change --db, first run `cluster import --finish`") { IsFinal = true };
            }
            catch (IOException e)
            {
                if (failure is null) options.Log.Say($"waiting for the source: {failure = e.Message}");
            }
            finally
            {
                Disconnect();
                _lanes.ForEach(lane => lane.Dispose());
                _lanes.Clear();
            }
        }

        claim.Take();
        Objection = claim.Record.Objection;
        using var reader = new ClusterReader(cluster);
        bool hasKeys = claim.OwnedDatabases.Any(database => reader.Scan(database).Any());
        claim.Finish();
        options.Map.Selection.CheckFound(hasKeys);
        if (Objection is not null) options.Log.Say($"the move is finished, but do not switch yet: {Objection}");
        else if (source.Evictions.Count > 0 && !options.IsPartial) options.Log.Say("the move is finished, but keys are missing");
        else options.Log.Say("the move is finished: clients can switch now");
    }

    /// <summary>
    /// Fences a running importer only after every master has agreed to PSYNC. Returns false if that importer has just begun or ended.
    /// </summary>
    private bool TryTake(ImportClaim claim, SourceNode[] masters)
    {
        if (Array.Find(masters, master => master.Info.Count == 0) is { } closed)
            throw new NoReplicaException($"{closed.Address} refuses INFO, which a move by PSYNC needs");
        var found = claim.Record;
        if (found.Source is null) AskForCopies(claim, masters);
        foreach (var master in found.Source is null ? [] : masters)
        {
            // From its newest offset, this costs the source no snapshot.
            using var probe = new ReplicaConnection(source.Address, master, options);
            probe.TryContinue(new SourcePosition { History = master.History ?? "?", Offset = master.Offset });
        }

        claim.Take();
        if (masters.Min(master => master.Number("repl_backlog_size")) is < SmallBacklogBytes and var backlog && !_ends)
            options.Log.Say($"the source keeps only {backlog >> 10} KiB of commands for a break: raise its repl-backlog-size");
        return claim.Record == found;
    }

    /// <summary>Returns after a pass that began once the end was asked for, and found no change.</summary>
    private void Scan(ScanMirror mirror)
    {
        for (int last = 0; ;)
        {
            var (ends, began, found) = (_ends, Environment.TickCount64, new Inventory(isStrict: !options.IsPartial));
            source.Dispose();
            string? change = mirror.Pass(source.Masters(), found);
            if (ends ? change is null : !_isInStep) found.ReportObstacles(options.Log);
            if (ends && change is null) return;
            if (ends && ++last == LastPassesMax)
                throw new ImportException($"the source keeps changing, such as {change}, so clients cannot switch yet: stop its writers");
            long ended = Environment.TickCount64;
            (bool isNews, _isInStep) = (!ends && !_isInStep, _isInStep || !ends);
            if (isNews)
            {
                options.Log.Say($"in step with the source, up to the writes since a pass began {(ended - began) / 1000} s ago. "
                    + "To finish, stop its writers, press Ctrl-C here, and wait for two more passes");
            }

            // The source gets as much rest as work. Even the last two passes lie far enough apart to notice a writer.
            do options.Stop.WaitHandle.WaitOne(RestMillisMin);
            while (!_ends && !options.Stop.IsCancellationRequested && Environment.TickCount64 - ended < ended - began);
        }
    }

    /// <summary>Either side may refuse. So the source takes no snapshot, and the cluster deletes no key, before the other agrees.</summary>
    private int[] AskForCopies(ImportClaim claim, SourceNode[] masters)
    {
        var used = masters.SelectMany(master => master.Databases).Distinct().Where(options.Map.Selection.Has).ToList();
        if (!options.IsPartial && used.FindAll(database => options.Map.Of(database) is null) is [var homeless, ..])
            throw new NodeRefusedException(options.Map.Homeless(homeless));
        int[] databases = [.. used.Select(options.Map.Of).OfType<int>()];
        claim.CheckCopy(databases);
        ReplicaConnection.AskForCopies(_connections);
        return databases;
    }

    private static bool IsCopied(Lane lane, ImportClaim claim) => lane.Shards[0].Note.Copy == claim.Record.Copy;

    private void Disconnect()
    {
        _connections.ForEach(connection => connection.Dispose());
        _connections.Clear();
    }

    /// <summary>Whether the source of the record now has this address, as after a failover.</summary>
    private bool IsSuccessor(SourceNode master, ImportRecord record)
    {
        using var link = new TargetLink(cluster);
        var position = BatchWriter<SourcePosition>.NoteIn(link.Call("IMPORT.STATE", "", ImportClaim.FirstLane));
        return position.Copy == record.Copy && master.Continues(position with { Offset = 0 });
    }

    /// <summary>Leaves either every shard of every lane with a position to continue from, or none and no keys.</summary>
    private void Prepare(ImportClaim claim, SourceNode[] masters, string? stale)
    {
        var record = claim.Record;
        for (int i = 0; i < masters.Length; i++) _lanes.Add(new Lane(claim, ImportClaim.FirstLane + i, masters.Length));
        var positions = _lanes.SelectMany((lane, i) => lane.Shards.Select(shard => (Master: masters[i], At: shard.Note))).ToList();
        if (record.Layout != SourceServers.LayoutOf(masters)) stale = "the source's hash slots have moved";
        else if (positions.Exists(known => known.At.Copy != record.Copy)) stale ??= "the last copy is incomplete";
        else if (positions.Find(known => !known.Master.Continues(known.At)).Master is { } other)
        {
            // The source may have restarted without its data, and the cluster may have the only copy.
            stale = $"{other.Address} does not continue the history that was copied";
            if (!options.Flushes) throw new ImportException($"{stale}. --flush replaces the copy by what it has now");
        }
        else if (!claim.IsSealed(record.Copy)) stale = "keys may have been evicted (maxmemory-policy)";

        if (stale is null)
        {
            options.Log.Say($"resuming at offset {string.Join(", ", _lanes.Select(lane => lane.Shards.Min(shard => shard.Note.Offset)))}");
            return;
        }

        if (++_copies > CopiesMax)
            throw new ImportException($"{stale}, after {CopiesMax} copies. See the source's log and its client-output-buffer-limit");
        int[] databases = AskForCopies(claim, masters);
        HasBegun = true;
        claim.BeginCopy(source.Address.Seed, SourceServers.LayoutOf(masters), databases, source.Evictions.AtStart);
        _lanes.ForEach(lane => lane.ForgetPositions());
        _hasCopied = true;
        options.Log.Say(record.Source is null ? $"copying {string.Join(", ", masters.Select(m => m.Address))}" : $"copying again: {stale}");
    }

    private void Follow(ImportClaim claim, SourceNode[] masters)
    {
        var found = Array.ConvertAll(masters, _ => new Inventory(isStrict: !options.IsPartial));
        Exception? failure = null;
        try
        {
            for (int i = 0; i < masters.Length; i++)
            {
                _followers.Add(new(_connections[i], masters[i], _lanes[i], found[i], options));
                _followers[i].Start(claim.Record.Copy);
            }

            Watch(masters);
        }
        catch (Exception e)
        {
            failure = e;
        }

        _isInStep = false;
        Disconnect();
        var all = Task.WhenAll(_followers.Select(follower => follower.Running));
        Task.WaitAny(all);
        _followers.Clear();
        foreach (var inventory in found) inventory.ReportObstacles(options.Log);
        // Closing a connection fails its follower too. A cause that a new connection does not cure comes first.
        failure = all.Exception?.InnerExceptions.Where(e => e is not (IOException or ObjectDisposedException))
            .MinBy(e => e is StaleCopyException) ?? failure;
        // No batch may be under way when the positions are read again.
        if (failure is IOException or StaleCopyException) _lanes.ForEach(lane => lane.Drain());
        if (failure is not null) ExceptionDispatchInfo.Throw(failure);
    }

    /// <summary>The cluster is in step if it has what the source had a round ago.</summary>
    private void Watch(SourceNode[] earlier)
    {
        for (var all = Task.WhenAll(_followers.Select(follower => follower.Running)); ;)
        {
            Task.WaitAny([all], RoundMillis, options.Stop);
            bool ends = _ends, hasEnded = all.IsCompletedSuccessfully;
            _followers.Find(follower => follower.Running.IsFaulted)?.Running.GetAwaiter().GetResult();
            var masters = source.Masters();
            SourceServers.CheckSame(earlier, masters);
            long lag = _followers.Select((follower, i) => Math.Max(0, masters[i].Offset - follower.Committed ?? 0)).Sum();
            if (hasEnded)
            {
                // A master sends its replicas a PING now and then.
                if (lag > masters.Length * RespChannel.Encode(["PING"]).Length)
                    options.Log.Say($"warning: the source still changes, by writers or by expiry: {lag} bytes of commands stay behind");
                return;
            }

            _followers.ForEach(follower => follower.Acknowledge());
            bool isCopied = _followers.TrueForAll(follower => follower.Committed is not null);
            bool isInStep = _followers.Zip(earlier).All(pair => pair.First.Committed >= pair.Second.Offset), wasInStep = _isInStep;
            (_isInStep, _copies, earlier) = (wasInStep || isInStep, isInStep ? 0 : _copies, masters);
            if (isInStep && !wasInStep && !ends)
                options.Log.Say(source.Evictions.Count > 0 && !options.IsPartial
                    ? "in step with the source, but the keys that it has evicted are missing on both sides"
                    : "in step with the source. Clients can switch: stop its writers, then press Ctrl-C here to finish");
            options.Log.Show(isCopied ? $"lag: {lag} bytes" : $"copying: {_followers.Sum(follower => follower.ReceivedBytes) >> 20} MiB");
            for (int i = 0; ends && isCopied && i < masters.Length; i++) _followers[i].EndAt(masters[i].Offset);
        }
    }
}
