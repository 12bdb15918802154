namespace Cluster.Node.Import;

/// <summary>
/// Makes the cluster equal to a source without PSYNC, pass by pass (docs/design/import.md). A pass writes whole keys, so it may be
/// interrupted anywhere. Invariant: once the lane is drained, the cluster has each remembered key as it was read, with its times held.
/// </summary>
internal sealed class ScanMirror(SourceServers source, ImportClaim claim, ImportOptions options) : IDisposable
{
    /// <summary>It is no layout of masters, so PSYNC never continues from the positions of a scan.</summary>
    public const string Layout = "scan";

    private readonly SourceScan _scan = new(source.Address, options);
    private readonly Dictionary<(ulong, ulong), (ulong Hash, long ExpiresAt, long Pass)> _known = [];
    private HashSet<string> _libraries = [];
    private Lane? _lane;
    private bool _hasSwept;
    private long _pass;

    /// <summary>What the sum of TIME and PTTL may vary by, in ms.</summary>
    private long Tolerance => _scan.HasExactTimes ? 0 : 1000;

    /// <summary>Changes nothing before each master has given some keys. The keys of an earlier run stay until they are replaced.</summary>
    public void Begin(SourceNode[] masters)
    {
        if (_lane is not null) return;
        var found = new Inventory(isStrict: !options.IsPartial);
        var used = masters.SelectMany(master => _scan.Keys(master, found, samples: true)).Select(key => key.Database).ToHashSet();
        if (_scan.Libraries(masters, found) is [_, ..]) used.Add(ImportClaim.Functions);
        claim.CheckCopy(used);
        claim.Take();
        CheckHistory(masters);
        claim.BeginCopy(source.Address.Seed, Layout, used, source.Evictions.AtStart, keepsOwned: true);
        Advance(masters);
        _lane = new Lane(claim, ImportCommands.SealCell - 1);
        options.Log.Say("copying by SCAN and DUMP: each key is of its own moment, until a pass over all keys finds no change");
        if (masters is [{ Slots: "" }] && used.Any(one => one != ImportClaim.Functions && claim.Map.OnlyShardOf(one) is null))
        {
            options.Log.Say("warning: a scan cannot see whether clients combine keys, which can get -CROSSSLOT in a spread database. "
                + CombinedKeys.Remedy(0));
        }
    }

    /// <summary>Returns something that has changed since the pass before, other than by expiry. Null if nothing has.</summary>
    public string? Pass(SourceNode[] masters, Inventory found)
    {
        var lane = _lane!;
        Advance(masters);
        _pass++;
        var loader = new KeyLoader(lane, StepOptions.HoldsExpiry);
        string? change = CopyLibraries(_scan.Libraries(masters, found), loader) ? "a function" : _hasSwept ? null : "every key";
        long read = 0;
        foreach (var key in masters.SelectMany(master => _scan.Keys(master, found)))
        {
            var id = ValueDigest.OfName(key.Database, key.Name);
            bool hasSameTime = _known.TryGetValue(id, out var known) && Math.Abs(known.ExpiresAt - key.ExpiresAt) <= Tolerance;
            if (!hasSameTime || known.Hash != key.Hash)
            {
                bool isFirstChange = change is null && !(hasSameTime && HasSameContent(lane, key));
                if (!_scan.TryPass(key, loader, found)) continue;
                if (isFirstChange) change = ImportException.Quote(key.Name);
                known.ExpiresAt = key.ExpiresAt;
            }

            _known[id] = (key.Hash, known.ExpiresAt, _pass);
            if (++read % 1024 == 0) options.Log.Show($"pass {_pass}: read {read} keys, wrote {loader.Keys}");
        }

        // A key that has moved to another master may have been missed. The source may also have closed idle connections meanwhile.
        source.Dispose();
        var later = source.Masters();
        SourceServers.CheckSame(masters, later);
        Advance(later);
        if (!_hasSwept || _known.Count > read) Sweep(lane, ref change);
        lane.Drain();
        return change;
    }

    public void Dispose()
    {
        _lane?.Dispose();
        _scan.Dispose();
    }

    /// <summary>A master's replication ID also changes with its first replica. Without one, its offset counts no writes.</summary>
    private static bool Continues(SourceNode master, SourcePosition at) => master.History is null || at.History is null
        || (at.Run is not null && at.Run == master.Info.GetValueOrDefault("run_id") && !master.Info.ContainsKey("master_host"))
        || at.History == master.History || (at.Offset > 0 && master.Continues(at));

    private BatchWriter<SourcePosition> CellOf(int master) =>
        new(claim.Cluster, claim.Shards[0], claim.Token, ImportClaim.FirstLane + master);

    /// <summary>A master may have restarted without its newest data, and the cluster may have the only copy.</summary>
    private void CheckHistory(SourceNode[] masters)
    {
        if (Array.Find(masters, master => master.Info.GetValueOrDefault("master_link_status") == "down") is { } replica)
            throw new IOException($"{replica.Address} has lost its master");
        List<SourcePosition> earlier = [];
        while (!options.Flushes && claim.Record.Source is not null)
        {
            using var cell = CellOf(earlier.Count);
            if (cell.Note.Copy != claim.Record.Copy) break;
            earlier.Add(cell.Note);
        }

        // A Redis Cluster may have grown.
        var others = Array.FindAll(masters, master => !earlier.Exists(at => Continues(master, at)));
        if (others.Length > Math.Max(0, masters.Length - earlier.Count))
            throw new ImportException($"{others[0].Address} does not continue the history that was copied. --flush takes what it has now");
    }

    /// <summary>Stores where each master is, and an empty note after the last. So even an idle importer notices its successor.</summary>
    private void Advance(SourceNode[] masters)
    {
        CheckHistory(masters);
        for (int i = 0; i <= masters.Length; i++)
        {
            using var cell = CellOf(i);
            cell.Note = masters.ElementAtOrDefault(i) is not { } master ? default
                : new(claim.Record.Copy, master.History, master.Offset, Selected: 0) { Run = master.Info.GetValueOrDefault("run_id") };
            cell.Cut();
            cell.Wait();
        }
    }

    private bool CopyLibraries(List<byte[]>? libraries, KeyLoader loader)
    {
        if (libraries is null || (_hasSwept && _libraries.SetEquals(libraries.Select(Convert.ToHexString)))) return false;
        if (claim.Owns(ImportClaim.Functions)) claim.TryChangeFunctions(harmless: null, "FLUSH");
        libraries.ForEach(loader.AddLibrary);
        _libraries = [.. libraries.Select(Convert.ToHexString)];
        return true;
    }

    /// <summary>A payload also changes when fields expire, or when the source reorders a table.</summary>
    private bool HasSameContent(Lane lane, ScannedKey key)
    {
        var last = new Digesting(_scan.Now + 1000);
        lane.Reader.Read(key.Database, [key.Name], last);
        ulong? here = last.Value?.Sum;
        return _scan.TryPass(key, last, new Inventory()) && last.Value?.Sum == here;
    }

    /// <summary>Deletes the keys that this pass has not met.</summary>
    private void Sweep(Lane lane, ref string? change)
    {
        lane.Drain();
        long now = _scan.Now + Tolerance + 1;
        foreach (int database in claim.OwnedDatabases)
        {
            foreach (var names in lane.Reader.Scan(database))
            {
                names.RemoveAll(name => _known.GetValueOrDefault(ValueDigest.OfName(database, name)).Pass == _pass);
                foreach (byte[] name in names)
                {
                    _known.Remove(ValueDigest.OfName(database, name), out var known);
                    if (change is not null || (known.ExpiresAt != 0 && known.ExpiresAt <= now)) continue;
                    var left = new Digesting(now);
                    lane.Reader.Read(database, [name], left);
                    if (left.Value is { IsEmpty: false }) change = ImportException.Quote(name);
                }

                lane.RunForEach(names, StepOptions.None, database, "DEL");
            }
        }

        _hasSwept = true;
    }

    private sealed class Digesting(long horizon) : KeySink
    {
        public ValueDigest? Value { get; private set; }

        public override IValueSink Begin(scoped in KeyHeader key) => Value = new ValueDigest(key.Type, horizon);
    }
}
