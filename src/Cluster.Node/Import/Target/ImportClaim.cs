using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Cluster.Commands.Placement;

namespace Cluster.Node.Import.Target;

/// <summary>An import of commands that has begun and not finished. The first shard stores it as JSON (docs/formats/import.md).</summary>
/// <param name="Source">A path or HOST:PORT; null if there is no such import.</param>
/// <param name="Owned">A bit for each usual database that mirrors the source, and bit 16 for the functions.</param>
internal readonly record struct ImportRecord(string? Source, string? Map, string? Layout, Guid Copy, int Owned, bool IsFinishing)
{
    /// <summary>The first finding of <see cref="CombinedKeys"/>, for the importer that finishes the move.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Objection { get; init; }

    /// <summary>See <see cref="SourceEvictions.AtStart"/>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? EvictedAtStart { get; init; }

    /// <summary>The higher databases that mirror the source.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public int[]? OwnedAbove { get; init; }

    /// <summary>The databases, and perhaps <see cref="ImportClaim.Functions"/>.</summary>
    public ImmutableSortedSet<int> AllOwned()
    {
        int bits = Owned;
        var usual = Enumerable.Range(0, Databases.Usual + 1).Where(bit => (bits >> bit & 1) != 0);
        return [.. usual.Select(static bit => bit == Databases.Usual ? ImportClaim.Functions : bit), .. OwnedAbove ?? []];
    }

    public ImportRecord Owning(ImmutableSortedSet<int> all)
    {
        int[] above = [.. all.Where(static one => one is >= Databases.Usual and not ImportClaim.Functions)];
        int bits = all.Except(above).Sum(static one => 1 << Math.Min(one, Databases.Usual));
        return this with { Owned = bits, OwnedAbove = above is [] ? null : above };
    }
}

/// <summary>
/// The right to import, which one process has at a time (docs/design/import.md).
/// Invariant: commands run, and keys are held or cleared, only in databases that the stored record owns.
/// </summary>
internal sealed class ImportClaim : IDisposable
{
    public const int Functions = Databases.CountMax;

    public const int FirstLane = ImportCommands.FirstLane;

    private readonly Func<ImportRecord, bool> _mayContinue;
    private readonly ImportRecord _found;
    private readonly ImportOptions _options;
    private readonly Lock _lock = new();
    private BatchWriter<ImportRecord>? _record;
    private volatile ImmutableSortedSet<int> _owned = [];

    /// <param name="mayContinue">Asked about an unfinished import, before that is fenced.</param>
    /// <param name="waits">It only reads until <see cref="Take"/>.</param>
    public ImportClaim(TargetCluster cluster, ImportOptions options, Func<ImportRecord, bool> mayContinue, bool waits = false)
    {
        (Cluster, _options, _mayContinue) = (cluster, options, mayContinue);
        using var link = new TargetLink(cluster);
        _found = BatchWriter<ImportRecord>.NoteIn(link.Call("IMPORT.STATE", "", 0)); // The empty name has hash slot 0.
        Adopt();
        Shards = TargetShard.FindAll(cluster);
        Map = TargetShard.MapOf(Shards);
        if (!waits) Take();
    }

    public bool IsTaken => _record is not null;

    public TargetCluster Cluster { get; }

    public string Token { get; } = Guid.NewGuid().ToString("N");

    public TargetShard[] Shards { get; }

    /// <summary>Gives indexes of <see cref="Shards"/>.</summary>
    public ShardMap Map { get; }

    public ImportRecord Record => _record?.Note ?? _found;

    public IEnumerable<int> OwnedDatabases => _owned.Remove(Functions);

    public bool Owns(int database) => _owned.Contains(database);

    /// <summary>Fences every other importer, and reads the record again.</summary>
    public void Take()
    {
        if (IsTaken) return;
        using var link = new TargetLink(Cluster);
        foreach (var shard in Shards) shard.Claim(link, Token);
        _record = new BatchWriter<ImportRecord>(Cluster, Shards[0], Token, cell: 0);
        Adopt();
    }

    /// <summary>Stores and reports the first objection. Any thread.</summary>
    public void Object(string objection)
    {
        if (Record.Objection is not null) return;
        lock (_lock) Store(Record with { Objection = objection });
        _options.Log.Say($"warning: {objection}");
    }

    /// <summary>Fails if the import may not empty those databases, or if another has taken over. It changes nothing.</summary>
    public void CheckCopy(IEnumerable<int> databases)
    {
        foreach (int database in databases) CheckFree(database);
        if (IsTaken) Store(Record);
    }

    /// <summary>Voids all positions, and then empties what the import owns.</summary>
    /// <param name="databases">Those that the source is known to use.</param>
    /// <param name="keepsOwned">The caller replaces or deletes every key that an earlier copy has left.</param>
    public void BeginCopy(string source, string layout, IEnumerable<int> databases, long? evictedAtStart = null, bool keepsOwned = false)
    {
        var (before, owned) = (_owned, _owned.Union(databases));
        foreach (int database in owned) CheckFree(database);
        var record = new ImportRecord(source, $"{_options.Map}", layout, Seal(), Owned: 0, IsFinishing: false)
        {
            Objection = Record.Objection, EvictedAtStart = evictedAtStart,
        };
        Store(record.Owning(owned));
        Clear(keepsOwned ? owned.Except(before) : owned);
    }

    /// <summary>Pins every shard, and stores the name of a new copy there. It stays until the shard evicts a key.</summary>
    public Guid Seal()
    {
        Pin(isPinned: true);
        var copy = Guid.NewGuid();
        using var lane = new Lane(this, ImportCommands.SealCell);
        lane.Save(new SourcePosition { Copy = copy });
        return copy;
    }

    public bool IsSealed(Guid copy)
    {
        using var lane = new Lane(this, ImportCommands.SealCell);
        return Array.TrueForAll(lane.Shards, shard => shard.Note.Copy == copy);
    }

    /// <summary>Allows resharding again, and fails unless the copy, if there is one, is still sealed.</summary>
    public void End(Guid? copy)
    {
        bool isIntact = copy is null || IsSealed(copy.Value);
        Pin(isPinned: false);
        if (isIntact) return;
        throw new ImportException("the import has ended, but keys were evicted or replaced meanwhile: "
            + "set maxmemory-policy to noeviction, and import again with --flush") { IsFinal = true };
    }

    /// <summary>Must precede the first change of a database. Any thread.</summary>
    public void Own(int database)
    {
        if (Owns(database)) return;
        lock (_lock)
        {
            if (Owns(database)) return;
            CheckFree(database);
            if (_options.Flushes) Clear([database]);
            Store(Record.Owning(_owned.Add(database)));
        }
    }

    /// <summary>Once a key may have expired, no command of the source may follow. So that is stored first.</summary>
    public void Finish()
    {
        Store(Record with { IsFinishing = true });
        using var lane = new Lane(this, FirstLane - 1);
        foreach (int database in OwnedDatabases) lane.Release(database);
        var ended = Record;
        Store(default);
        End(ended.Source is null ? null : ended.Copy);
    }

    /// <summary>For a FUNCTION command that may be repeated. It cannot be a step, so the token is checked first.</summary>
    /// <returns>False if the cluster answers with the harmless error.</returns>
    public bool TryChangeFunctions(Func<string, bool>? harmless, params ReadOnlySpan<object> command)
    {
        lock (_lock) Store(Record);
        using var link = new TargetLink(Cluster);
        var reply = link.Try(["FUNCTION", .. command]);
        if (!reply.IsError) return true;
        if (harmless?.Invoke(reply.Text) == true) return false;
        throw new ImportException($"the cluster refuses a library of functions: {reply.Text.TrimEnd('.')}");
    }

    public void Dispose() => _record?.Dispose();

    private void Adopt()
    {
        _owned = Record.AllOwned();
        if (Record.Source is null || _mayContinue(Record)) return;
        string with = Record.Map switch { "" => "", [' ', ..] => " with", _ => " with --db " };
        throw new NodeRefusedException($"the import of {Record.Source}{with}{Record.Map} is "
            + "unfinished: run it again, or end it where it is with `cluster import --finish`");
    }

    /// <summary>A move would leave the positions and the record behind, and held keys would never expire.</summary>
    private void Pin(bool isPinned)
    {
        using var link = new TargetLink(Cluster);
        foreach (var shard in Shards)
        {
            link.Database = shard.Database;
            link.Call("IMPORT.PIN", shard.Tag, Token, isPinned ? 1 : 0);
        }
    }

    private void CheckFree(int database)
    {
        using var reader = new ClusterReader(Cluster);
        if (Owns(database) || _options.Flushes || (database == Functions ? reader.Libraries().Count == 0 : !reader.Scan(database).Any()))
            return;
        // Reads are not fenced, so the data may be a successor's. The token is checked after the read, before --flush is advised.
        if (IsTaken) Store(Record);
        throw new NodeRefusedException(database == Functions
            ? "both sides have functions, and the source's commands could change the cluster's. --flush deletes those first"
            : $"database {database} of the cluster has keys, but the import needs it to itself. "
                + "--db FROM:TO chooses another, and --flush deletes all its keys first");
    }

    private void Clear(IEnumerable<int> databases)
    {
        using var lane = new Lane(this, FirstLane - 1);
        foreach (int database in databases)
        {
            if (database == Functions) TryChangeFunctions(harmless: null, "FLUSH");
            else lane.Clear(database);
        }
    }

    private void Store(ImportRecord record)
    {
        _record!.Note = record;
        _record.Cut();
        _record.Wait();
        _owned = record.AllOwned();
    }
}
