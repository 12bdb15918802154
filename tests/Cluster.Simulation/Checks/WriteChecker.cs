using Cluster.Simulation.Clients;
using Cluster.Simulation.World;
using Cluster.Storage.Keys.Pages;

namespace Cluster.Simulation.Checks;

/// <summary>
/// Checks committed key changes against what clients sent. A value is committed intact and at most once.
/// S11: a key expires by a record of its leader, and not early. That record enters the key's history as a compare-and-delete.
/// C14: a transaction's record follows the record that its WATCH named, and none between them changes its key.
/// </summary>
internal sealed class WriteChecker(SimulatedWorld world, long watchTag)
{
    /// <summary>Two leaders may each be off by the permitted skew, plus a measuring error.</summary>
    public const long EarlyMicrosMax = 3 * ClockChecker.SkewMaxMicros;

    private readonly HashSet<Operation> _applied = [];

    public void Committed(SeenRecord record)
    {
        if (record is not { Change: { Key: >= 0 } change, Mark: null }
            || world.Clients.History[change.Key] is not { Workload: KeyWorkload.Register } key)
            return;
        if (change.Value is not null)
            Written(record, WriterOf(record, change));
        else if (record.Stamp is null && !record.IsEviction)
            Expired(record, key);
    }

    /// <summary>A register is only ever set, so a large one is its base. The repair of its expiry time writes the head alone.</summary>
    private static byte[]? ValueOf(SeenRecord at, SeenChange put)
    {
        if (put.Tag != StringHead.Tag)
            return put.Value;
        var owner = StringHead.Read(put.Value).Owner;
        while (!at.Lsn.IsNone && !at.Pages.Exists(page => page.Owner == owner))
            at = at.Previous;
        return at.Pages.Find(page => page.Owner == owner)?.Value;
    }

    /// <param name="at">The put's record, or a later one while its value lasts.</param>
    private Operation WriterOf(SeenRecord at, SeenChange put)
    {
        var operation = world.Clients.Find(ValueCodec.Decode(KeyWorkload.Register, ValueOf(at, put)));
        if (operation?.Key != put.Key)
            world.Fail($"record {at.Lsn} gives key {put.Key} a value that no client sent");
        return operation;
    }

    private void Written(SeenRecord record, Operation operation)
    {
        // The repair of expiry times rewrites a value, without a session.
        bool isRepair = record.Stamp is null && operation.LivesFor > 0;
        if ((!_applied.Add(operation) || (operation.CommittedAt is not null && world.Moves is not null)) && !isRepair)
            world.Fail($"record {record.Lsn} applies a write for the second time: {operation}");
        operation.CommittedAt ??= world.Loop.Now;
        if (operation is { Kind: OperationKind.CompareAndSet, Watch: { } watch })
            Guarded(record, operation, watch with { Term = watch.Term ^ watchTag });
    }

    /// <summary>The history of values cannot show a change that was undone, such as a key that was set and deleted.</summary>
    private void Guarded(SeenRecord record, Operation transaction, WatchToken watch)
    {
        var watched = record.Previous;
        for (; watched.Lsn.Value > watch.Lsn; watched = watched.Previous)
        {
            if (watched.Change?.Key == transaction.Key)
                world.Fail($"record {record.Lsn} applies a transaction although record {watched.Lsn} changed its key: {transaction}");
        }

        if (watched.Lsn.Value != watch.Lsn || watched.Term.Value != watch.Term)
            world.Fail($"record {record.Lsn} applies a transaction whose {watch} is not in its log: {transaction}");
        world.Coverage.WatchesInherited += record.Term.Value != watch.Term ? 1 : 0;
    }

    private void Expired(SeenRecord record, HistoryKey key)
    {
        var put = record.Previous;
        while (put.ChangeOf(key.Key) is null && !put.Lsn.IsNone)
            put = put.Previous;
        var change = put.ChangeOf(key.Key);
        if (change is not { ExpiresAt: > 0 } || record.Timestamp + record.ExpiryOffset < change.ExpiresAt)
            world.Fail($"record {record.Lsn} deletes key {key.Key}, which has not expired at the record's time");
        var operation = WriterOf(record.Previous, change);
        long early = (put.Mark is null ? put.AppendedAt : operation.InvokedAt) + operation.LivesFor - record.AppendedAt;
        if (world.Clocks.IsTimeKnowable && early > EarlyMicrosMax)
            world.Fail($"record {record.Lsn} expires key {key.Key} {early / 1e6:F3} s early");
        world.Coverage.Expiries++;
        key.Expired(operation.Value, record.AppendedAt, world.Loop.Now);
    }
}
