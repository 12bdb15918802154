using System.Text;
using Cluster.Commands.Protocol;
using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Threads;
using ClusterConnections;

namespace Cluster.Server.Redis;

/// <summary>
/// The functions with the flag `no-writes`, for one CLIENT PAUSE. Only shards store functions, so the first FCALL asks one for its list.
/// Calls are held until that has arrived. Thread-safe.
/// </summary>
internal sealed class ReadOnlyFunctions(RespServices services) : IBatchOwner
{
    private volatile HashSet<string>? _names;
    private int _isAsking;
    private volatile bool _hasFailed;

    public bool Contains(ReadOnlySpan<byte> name)
    {
        if (_names is { } names) return name.Length <= 1024 && names.Contains(Encoding.Latin1.GetString(name));
        if (services.Backend is { } backend && Interlocked.Exchange(ref _isAsking, 1) == 0) Ask(backend.Router);
        return false;
    }

    /// <summary>After an error, the held calls ask again. A timer calls this, so that a failing shard is not asked in a loop.</summary>
    public void RetryIfFailed()
    {
        if (!_hasFailed) return;
        _hasFailed = false;
        Volatile.Write(ref _isAsking, 0);
        services.Clients.WakeReaders();
    }

    void IBatchOwner.Completed(CommandBatch batch)
    {
        var names = batch.ReplyTo(0).Kind == ReplyKind.Resp ? NamesIn(batch.ReplyBytes(0)) : null;
        batch.Release();
        _names = names;
        if (names is null) _hasFailed = true;
        else NodePools.PostForClients(services.Clients.WakeReaders);
    }

    private void Ask(ShardRouter router)
    {
        var list = new ArgumentList();
        list.Add("FUNCTION"u8);
        list.Add("LIST"u8);
        var batch = CommandBatch.Rent();
        batch.Owner = this;
        batch.Arguments.AddCall(list.Arguments, writes: false, protocol: 2);
        if (router.QueueOf(router.Map.First).Submit(batch)) return;
        batch.Release();
        _hasFailed = true;
    }

    private static HashSet<string>? NamesIn(ReadOnlySpan<byte> reply) => new RespReplyReader().Take(ref reply)?.Items?
        .SelectMany(library => Field(library, "functions").Items!)
        .Where(function => Field(function, "flags").Items!.Exists(flag => flag.Text == "no-writes"))
        .Select(function => Field(function, "name").Text)
        .ToHashSet(StringComparer.OrdinalIgnoreCase);

    private static RespReply Field(RespReply map, string name) => map.Items!.Chunk(2).First(pair => pair[0].Text == name)[1];
}
