using System.Buffers.Binary;
using System.Buffers.Text;

namespace Cluster.Server.Redis.Pipeline;

// SCAN replies: the shard's keys and the cursor for the next call.
internal sealed partial class ReplyRound
{
    private const int ScanHeaderBytes = 8;

    private readonly List<ScanStep> _scans = [];

    private readonly record struct ScanStep(int Scope, ScanCursor AfterShard, NameFilter Filter);

    /// <param name="afterShard">The cursor for the client if this step finishes the shard.</param>
    public void AddScan(int batch, int index, int scope, ScanCursor afterShard, NameFilter filter)
    {
        _plans.Add(new Plan(PlanKind.Scan, _parts.Count, _scans.Count));
        _parts.Add(new Part(batch, index));
        _scans.Add(new ScanStep(scope, afterShard, filter));
    }

    private void WriteScan(ref RespOutput output, Plan plan)
    {
        var (part, step) = (_parts[plan.From], _scans[plan.Count]);
        var batch = _batches[part.Batch];
        if (batch.ReplyTo(part.Index).Kind != ReplyKind.Bulk)
        {
            WriteOne(ref output, batch, part.Index);
            return;
        }

        var reply = batch.ReplyBytes(part.Index);
        uint position = BinaryPrimitives.ReadUInt32LittleEndian(reply);
        int epoch = BinaryPrimitives.ReadInt32LittleEndian(reply[4..]);
        var next = position == 0 ? step.AfterShard : new ScanCursor(position, epoch, _shards[part.Batch], step.Scope);
        Span<byte> cursor = stackalloc byte[20];
        Utf8Formatter.TryFormat(next.Value, cursor, out int length);
        output.ArrayHeader(2);
        output.Bulk(cursor[..length]);
        reply = reply[ScanHeaderBytes..];
        int count = 0;
        for (var rest = reply; step.Filter.TryTake(ref rest, out _);) count++;
        output.ArrayHeader(count);
        while (step.Filter.TryTake(ref reply, out var name)) output.Bulk(name);
    }
}
