using Cluster.Platform.Memory;
using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Keys.Values;

namespace Cluster.Storage.Keys.Usage;

/// <summary>
/// Where the large values were that the newest committed records have replaced or deleted. A stored reply may quote one (C20), and its
/// retry may come after another client's write. So they are noted only while the shard has stored replies. A place is good until a merge
/// deletes its file. For the directory's writer.
/// </summary>
internal sealed class ReplacedValues
{
    public const int BytesMin = 1024;

    /// <summary>Of the pages that hold replies.</summary>
    public static readonly PageOwner ReplyOwner = new(0, 1);

    private readonly int _countMax = MemoryBudget.Scale(1 << 16);
    private Queue<(KeyHash Hash, ValueLocation Place, Lsn By)>? _values;
    private long _replies;

    /// <summary>The record whose changes the directory is taking.</summary>
    public Lsn Committing { get; set; }

    public void CountReplies(long added)
    {
        if ((_replies += added) == 0)
            _values = null;
    }

    public void Clear() => CountReplies(-_replies);

    public void Add(in KeyHash hash, ValueLocation place)
    {
        if (_replies == 0 || place.Length < BytesMin)
            return;
        if ((_values ??= []).Count == _countMax)
            _values.Dequeue();
        _values.Enqueue((hash, place, Committing));
    }

    /// <summary>The first value of that key which a later record has replaced, as far as that is still known.</summary>
    public ValueLocation? FirstAfter(in KeyHash hash, Lsn lsn)
    {
        foreach (var value in _values ?? [])
        {
            if (value.By > lsn && value.Hash == hash)
                return value.Place;
        }

        return null;
    }
}
