using Cluster.ObjectStores;
using Cluster.Shards.PageLogs;

namespace Cluster.Server.PageLogs;

/// <summary>The bytes of a page log's entry. A read blocks while it fetches the next part.</summary>
/// <param name="unread">The first part.</param>
internal sealed class PartStream(ReadOnlyMemory<byte> unread, long bytes, Func<long, Task<byte[]>> read) : ForwardStream
{
    private long _next = 1;

    public override bool CanRead => true;

    public override int Read(Span<byte> buffer)
    {
        if (unread.IsEmpty && _next * PageLogEntry.PartBytes < bytes)
        {
            unread = read(_next).Await();
            _next++;
        }

        int count = Math.Min(buffer.Length, unread.Length);
        unread.Span[..count].CopyTo(buffer);
        unread = unread[count..];
        return count;
    }
}
