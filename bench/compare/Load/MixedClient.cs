namespace Cluster.Bench.Compare.Load;

/// <summary>Sends the work's reads, and SETs of the same keys in their place at a fixed share. A SET keeps each value as it was.</summary>
internal sealed class MixedClient(Connection connection, Work work) : Client(connection)
{
    private readonly RespClient _reads = new(connection, work, wait: []);
    private readonly RespClient _writes = new(connection, work with { Command = Work.Set.Command, Expected = Expected.Ok }, wait: []);
    private int _requests = Random.Shared.Next(work.RequestsPerWrite);

    public override string? FirstError => _reads.FirstError ?? _writes.FirstError;

    private RespClient Current => _requests % work.RequestsPerWrite == 0 ? _writes : _reads;

    public override void Send(ReadOnlySpan<int> keys)
    {
        _requests++;
        Current.Send(keys);
    }

    public override int? TakeReplies(ReadOnlySpan<int> keys) => Current.TakeReplies(keys);
}
