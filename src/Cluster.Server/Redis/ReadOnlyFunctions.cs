using System.Text;
using Cluster.Commands.Protocol;
using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Threads;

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

    private static HashSet<string>? NamesIn(ReadOnlySpan<byte> reply) => Read(ref reply) is not object?[] libraries ? null : libraries
        .SelectMany(library => (object?[])Field(library, "functions")!)
        .Where(function => ((object?[])Field(function, "flags")!).Contains("no-writes"))
        .Select(function => (string)Field(function, "name")!)
        .ToHashSet(StringComparer.OrdinalIgnoreCase);

    private static object? Field(object? map, string name) => ((object?[])map!).Chunk(2).First(pair => name.Equals(pair[0]))[1];

    /// <summary>One value of RESP2, as an array, a string or null.</summary>
    private static object? Read(ref ReadOnlySpan<byte> rest)
    {
        byte type = rest[0];
        var line = rest[1..rest.IndexOf((byte)'\r')];
        rest = rest[(line.Length + 3)..];
        if (type is not ((byte)'*' or (byte)'$')) return Encoding.Latin1.GetString(line);
        if (!StrictInteger.TryParse(line, out long length) || length < 0) return null;
        if (type == '$')
        {
            string text = Encoding.Latin1.GetString(rest[..(int)length]);
            rest = rest[((int)length + 2)..];
            return text;
        }

        object?[] items = new object?[length];
        for (int i = 0; i < items.Length; i++) items[i] = Read(ref rest);
        return items;
    }
}
