using System.Text;
using Cluster.Archive.Restore;
using Cluster.Archive.Verify;
using Cluster.Node.Verbs.Recovery;
using Cluster.Server.Api.Archive;
using Cluster.Server.Api.Recovery;
using Cluster.Storage.Keys;
using Cluster.Storage.Keys.Expiry;

namespace Cluster.Node.Verbs.Finding;

/// <summary>What the searches for Redis keys share: a command on all shards is one mistake, although each has its own record.</summary>
internal abstract class KeyFinder : Finder
{
    /// <summary>Every shard applies or rejects one FLUSHALL within the command timeout.</summary>
    private const long OneFlushMicros = 5_000_000;

    /// <summary>Deletions that follow each other this closely are taken for one command or script.</summary>
    private const long OneRunMicros = 1_000_000;

    public override IEnumerable<int> ShardsIn(ArchiveCatalog catalog) =>
        Database is { } database ? ChangeSearch.ShardsOf(catalog, database, Key) : catalog.RequiredShards.Where(shard => shard >= 0);

    public override List<FoundChange> Finish() => FoundByTime();

    public override Range Mistake(List<FoundChange> changes)
    {
        int first = changes.Count - 1;
        var last = changes[first].First;
        var records = new Dictionary<int, long> { [last.Shard] = last.Lsn.Value };
        while (first > 0 && (IsSameCommand(changes[first - 1].First) || IsSameRun(changes[first - 1], changes[first]))) first--;
        return first..;

        bool IsSameCommand(ArchivedChange earlier) => IsOfAllShards(last) && IsOfAllShards(earlier)
            && (earlier.Kind == ArchivedChangeKind.Swap) == (last.Kind == ArchivedChangeKind.Swap)
            && last.Time - earlier.Time <= OneFlushMicros
            && (records.TryAdd(earlier.Shard, earlier.Lsn.Value) || records[earlier.Shard] == earlier.Lsn.Value);
    }

    protected static bool IsOfAllShards(ArchivedChange change) =>
        change.Kind is ArchivedChangeKind.FlushAll or ArchivedChangeKind.FlushDatabase or ArchivedChangeKind.Swap;

    protected static string OptionsOf(string pattern, int? database) =>
        $"--keys {Wording.Argument(pattern)}{(database is null ? "" : $" --db {database}")}";

    protected void AddCommand(ArchivedChange change)
    {
        string name = ChangeSearch.NameOf(change.Kind);
        bool namesDatabase = Database is null && change.Kind != ArchivedChangeKind.FlushAll;
        Found.Add(new(change, name, name.ToUpperInvariant() + (namesDatabase ? $" of database {change.Database}" : "")));
    }

    private static bool IsSameRun(FoundChange earlier, FoundChange later) =>
        DeletesMatches(earlier) && DeletesMatches(later) && later.First.Time - earlier.First.Time <= OneRunMicros;

    private static bool DeletesMatches(FoundChange change) =>
        change is { First.Kind: ArchivedChangeKind.Operations, Name: FoundChange.Deletion };
}

/// <summary>`--key`: each change of one key, and the flushes and swaps of its database.</summary>
internal sealed class OneKeyFinder(string key, int database) : KeyFinder
{
    private bool _knowsShards;

    public override int? Database => database;

    public override byte[] Key { get; } = Encoding.UTF8.GetBytes(key);

    public override IEnumerable<int> ShardsIn(ArchiveCatalog catalog)
    {
        _knowsShards = catalog.Info is not null;
        return base.ShardsIn(catalog);
    }

    public override Task TakeAsync(ArchivedChange change, CancellationToken cancellation)
    {
        if (IsOfAllShards(change)) AddCommand(change);
        else Found.Add(new(change, ChangeSearch.NameOf(change.Kind), Describe(change)));
        return Task.CompletedTask;
    }

    public override List<FoundChange> Finish() => _knowsShards ? Found : FoundByTime();

    public override string UndoOptions(FoundChange last) =>
        OptionsOf(string.Concat(key.Select(letter => @"\*?[".Contains(letter) ? $@"\{letter}" : $"{letter}")), database);

    private static string Describe(ArchivedChange change)
    {
        string what = change.Kind == ArchivedChangeKind.Delete ? "deleted (by a command or by expiry)"
            : change.Tag != 0 ? $"changed, a {ChangeSearch.TypeOf(change)}"
            : FormattableString.Invariant($"set, {change.ValueBytes} bytes");
        return change.ExpiresAt == 0 ? what : $"{what}, expires {RestorePlanner.Moment(HeldExpiry.Release(change.ExpiresAt))}";
    }
}

/// <summary>`--command`: the flushes or the swaps of a database.</summary>
/// <param name="named">Null for database 0.</param>
internal sealed class FlushFinder(int? named, bool wantsSwaps) : KeyFinder
{
    public override int? Database => named ?? 0;

    public override Task TakeAsync(ArchivedChange change, CancellationToken cancellation)
    {
        if ((change.Kind == ArchivedChangeKind.Swap) == wantsSwaps) AddCommand(change);
        return Task.CompletedTask;
    }

    /// <summary>A swap has changed two databases, and FLUSHALL all of them.</summary>
    public override string UndoOptions(FoundChange last) => OptionsOf("*", last.First.Kind switch
    {
        ArchivedChangeKind.Swap => null,
        ArchivedChangeKind.FlushAll => named,
        _ => Database,
    });
}

/// <summary>`--keys`: each record that changed matching keys, and the flushes and swaps.</summary>
internal sealed class PatternFinder(NamedData.Keys named) : KeyFinder
{
    private const int NamesMax = 3;

    private readonly byte[] _pattern = Encoding.UTF8.GetBytes(named.Pattern);

    public override int? Database => named.Database;

    public override int DatabaseCount => named.DatabaseCount;

    public override Func<ReadOnlySpan<byte>, bool> Keys =>
        name => !SystemKeys.Contains(name) && !KeyWriter.IsTemporary(name) && GlobPattern.Matches(_pattern, name);

    public override Task TakeAsync(ArchivedChange change, CancellationToken cancellation)
    {
        if (change.Operations is { } operations) AddRecord(change, operations);
        else AddCommand(change);
        return Task.CompletedTask;
    }

    public override string UndoOptions(FoundChange last) => OptionsOf(named.Pattern, named.Database);

    private static string Describe(List<ArchivedOperation> operations, string what)
    {
        string names = string.Join(", ", operations.Take(NamesMax).Select(operation => Wording.Name(operation.Key)));
        return $"{Wording.Count(operations.Count, "key")} {what}: {names}{(operations.Count > NamesMax ? ", …" : "")}";
    }

    private void AddRecord(ArchivedChange change, IReadOnlyList<ArchivedOperation> operations)
    {
        var effects = operations.GroupBy(operation => Encoding.Latin1.GetString(operation.Key), (_, ofKey) => ofKey.Last()).ToList();
        var deleted = effects.FindAll(operation => operation.IsDeletion);
        var written = effects.FindAll(operation => !operation.IsDeletion);
        List<string> parts = [];
        if (deleted.Count > 0) parts.Add(Describe(deleted, "deleted or expired"));
        if (written.Count > 0) parts.Add(Describe(written, "written"));
        Found.Add(new(change, written.Count == 0 ? FoundChange.Deletion : "set", string.Join("; ", parts)));
    }
}
