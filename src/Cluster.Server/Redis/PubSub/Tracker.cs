using Cluster.Commands.Collections;
using Cluster.Commands.Protocol;
using Cluster.Shards.PubSub;

namespace Cluster.Server.Redis.PubSub;

internal enum TrackingMode
{
    Default,
    OptIn,
    OptOut,
    Broadcast,
}

/// <summary>A connection's client-side cache, from CLIENT TRACKING ON to OFF. The table's lock guards what other threads use.</summary>
internal sealed class Tracker(ClientSession session, ClientRegistry clients)
{
    /// <summary>Null after it has ended. The table forgets it only when its keys change or get more readers.</summary>
    public ClientSession? Session { get; set; } = session;

    /// <summary>Up to this many bytes of invalidations by name take the place of the null invalidation.</summary>
    public long NamedBytesMax { get; init; }

    public TrackingMode Mode { get; set; }

    /// <summary>The id of the client that gets the invalidations; 0 for this one.</summary>
    public long Redirect { get; set; }

    public bool IsRedirectBroken { get; set; }

    /// <summary>NOLOOP: the client needs no invalidations for its own writes.</summary>
    public bool IgnoresOwnWrites { get; set; }

    /// <summary>CLIENT CACHING has reversed the mode's default for the next command or transaction.</summary>
    public bool IsReversed { get; set; }

    /// <summary>It has read a key since it was last told to drop everything.</summary>
    public bool HasKeys { get; set; }

    /// <summary>The session that CLUSTER SESSION named for one of its scripts last, if any.</summary>
    public Guid NamedSession { get; set; }

    public List<byte[]> Prefixes { get; } = [];

    public bool TracksReads => Mode != TrackingMode.Broadcast && (Mode == TrackingMode.OptIn) == IsReversed;

    public bool Ignores(int shard, Guid writer) => IgnoresOwnWrites && Session?.Repeatable.Is(shard, writer) == true;

    public void Invalidate(ReadOnlySpan<byte> key)
    {
        if (Begin(key.Length, out var output) is not { } pushes) return;
        try
        {
            output.ArrayHeader(1);
            output.Bulk(key);
        }
        finally
        {
            pushes.End(ref output);
        }
    }

    /// <summary>One push for the keys with that prefix, of which there are <paramref name="count"/>.</summary>
    public void Invalidate(KeyList keys, ReadOnlySpan<byte> prefix, int count, long bytes)
    {
        if (Begin(bytes, out var output) is not { } pushes) return;
        try
        {
            output.ArrayHeader(count);
            foreach (var key in keys)
                if (key.StartsWith(prefix)) output.Bulk(key);
        }
        finally
        {
            pushes.End(ref output);
        }
    }

    public void InvalidateAll()
    {
        if (Begin(0, out var output) is not { } pushes) return;
        try
        {
            output.Nil();
        }
        finally
        {
            pushes.End(ref output);
        }
    }

    /// <summary>Writes a push up to its keys. Returns null if no connection can take it.</summary>
    private PushQueue? Begin(long bytes, out RespOutput output)
    {
        output = default;
        if (Session is not { } own) return null;
        var target = Redirect == 0 ? own : clients.Find(Redirect);
        // A client has the reply to its QUIT before its connection has ended, and reads nothing after it.
        if (target?.Connection is not { HasEnded: false } connection || (target.Closing && target != own))
        {
            ReportBrokenRedirect(own);
            return null;
        }

        int protocol = target.Protocol;
        if (protocol == 2 && (Redirect == 0 || !connection.IsSubscribed)) return null;
        if (!connection.Pushes.TryBegin(bytes)) return null;
        output = new RespOutput(connection.Pushes, protocol);
        output.Raw(protocol == 3 ? ">2\r\n$10\r\ninvalidate\r\n"u8 : "*3\r\n$7\r\nmessage\r\n$20\r\n__redis__:invalidate\r\n"u8);
        return connection.Pushes;
    }

    private void ReportBrokenRedirect(ClientSession own)
    {
        IsRedirectBroken = true;
        var pushes = own.Connection!.Pushes;
        if (own.Protocol != 3 || !pushes.TryBegin(0)) return;
        var output = new RespOutput(pushes, protocol: 3);
        try
        {
            output.PushHeader(2);
            output.Bulk("tracking-redir-broken"u8);
            output.Integer(Redirect);
        }
        finally
        {
            pushes.End(ref output);
        }
    }
}
