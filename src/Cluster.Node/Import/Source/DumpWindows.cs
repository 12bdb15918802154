using ClusterConnections;

namespace Cluster.Node.Import.Source;

/// <summary>
/// Cuts a page of keys into windows, whose DUMPs are requested together. A source buffers their replies, and counts those against its
/// maxmemory. So a window has at most <see cref="BytesMax"/>, or else one key.
/// </summary>
internal sealed class DumpWindows(ImportLog log)
{
    public const int BytesMax = 128 << 10;

    private bool _knowsSizes = true;

    public List<List<byte[]>> Of(List<byte[]> names, RespChannel channel)
    {
        List<List<byte[]>> windows = [];
        long room = 0;
        foreach (var (name, bytes) in names.Zip(SizesOf(names, channel)))
        {
            if (bytes > room || windows is [])
            {
                windows.Add([]);
                room = BytesMax;
            }

            windows[^1].Add(name);
            room -= bytes;
        }

        return windows;
    }

    /// <summary>A key's DUMP is about as large as its memory, or smaller. A key of unknown size fills a window.</summary>
    private long[] SizesOf(List<byte[]> names, RespChannel channel)
    {
        if (!_knowsSizes) return [.. names.Select(_ => BytesMax)];

        // With samples, a collection with a few large elements would look small.
        channel.Write(names.Select(name => RespChannel.Encode(["MEMORY", "USAGE", name, "SAMPLES", 0])));
        var replies = names.ConvertAll(_ => channel.Input.Reply());
        if (replies.Exists(reply => reply.Code is RedisCode.Err or RedisCode.NoPerm))
        {
            _knowsSizes = false;
            log.Say("the source refuses MEMORY USAGE, so its keys are read one at a time, which is slower");
        }

        return [.. replies.Select(reply => reply.Kind == ':' ? reply.Number : BytesMax)];
    }
}
