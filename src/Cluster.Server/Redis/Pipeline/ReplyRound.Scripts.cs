using System.Buffers;
using System.Runtime.InteropServices;

namespace Cluster.Server.Redis.Pipeline;

// A data command that went to every shard, where each success has the same reply.
internal sealed partial class ReplyRound
{
    /// <summary>What the writer awaits before the round's replies, even if the client has gone.</summary>
    public Func<Task>? LastStep { get; private set; }

    public void EndWith(Func<Task> step)
    {
        LastStep = step;
        SealUntilAnswered();
    }

    /// <summary>Ends the round with a command that talks to the shards itself, and returns its reply in RESP.</summary>
    public void EndWithReplyOf(Func<Task<byte[]>> command)
    {
        EndLocal(LocalLength);
        EndWith(async () =>
        {
            byte[] reply = await command().ConfigureAwait(false);
            _plans[^1] = new Plan(PlanKind.Local, LocalLength, reply.Length);
            _local.Write(reply);
        });
    }

    /// <param name="needsAll">Whether it fails if any part fails. Otherwise one success is the reply.</param>
    public void EndSame(bool needsAll) => EndParts(needsAll ? PlanKind.AllSame : PlanKind.AnySuccess);

    private void WriteSame(ref RespOutput output, Plan plan)
    {
        var parts = CollectionsMarshal.AsSpan(_parts).Slice(plan.From, plan.Count);
        if (plan.Kind == PlanKind.AllSame && WriteFailure(ref output, parts, plan.Kind)) return;
        var chosen = parts[0];
        foreach (var part in parts)
            if (_batches[part.Batch].ReplyTo(part.Index).Kind != ReplyKind.Error) chosen = part;
        WriteOne(ref output, _batches[chosen.Batch], chosen.Index);
    }
}
