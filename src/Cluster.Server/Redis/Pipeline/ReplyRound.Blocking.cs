namespace Cluster.Server.Redis.Pipeline;

// Rounds of a command that may wait.
internal sealed partial class ReplyRound
{
    /// <summary>The round's duration says nothing about the speed of the shards.</summary>
    public bool Blocks { get; set; }

    /// <summary>The least of the parts, which count replicas.</summary>
    /// <param name="withLocal">WAITAOF's reply. A leader counts replicas only once the writes are on its own disk.</param>
    public void EndReplicas(bool withLocal) => EndParts(withLocal ? PlanKind.LocalAndReplicas : PlanKind.Replicas);

    private void WriteReplicas(ref RespOutput output, ReadOnlySpan<Part> parts, bool withLocal)
    {
        long least = long.MaxValue;
        foreach (var part in parts) least = Math.Min(least, _batches[part.Batch].ReplyTo(part.Index).Integer);
        if (withLocal) output.Raw("*2\r\n:1\r\n"u8);
        output.Integer(least);
    }

    /// <summary>The client closed its side while it waited, and got no element. As in Redis, it gets no reply.</summary>
    public bool IsDeserted()
    {
        if (!Blocks) return false;
        foreach (var batch in _batches)
            if (batch.Blocked is { EndedBy: WaitEnd.ClientGone } && batch.ReplyTo(0).Kind == ReplyKind.Error) return true;
        return false;
    }
}
