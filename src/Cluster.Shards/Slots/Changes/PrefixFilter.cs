using Cluster.Commands.Notes;
using Cluster.Storage.Slots;

namespace Cluster.Shards.Slots.Changes;

/// <summary>Leaves a slot with a prefix the changes of its keys, and all flushes and swaps. Events and libraries are no keys.</summary>
internal static class PrefixFilter
{
    /// <param name="prefix">Null keeps everything.</param>
    public static FeedPiece Apply(KeyPrefix? prefix, FeedPiece piece)
    {
        if (prefix is null) return piece;
        var kept = new NoteWriter(int.MaxValue);
        var reader = new NoteReader(piece.Items);
        ReadOnlyMemory<byte> key = default;
        for (List<ReadOnlyMemory<byte>> arguments = []; reader.TryNext(out var code, arguments); arguments.Clear())
        {
            if (code == NoteCode.Key) key = arguments[0];
            if (code == NoteCode.Key || (code != NoteCode.Write && !Keeps(prefix, code, key.Span))) continue;
            if (code != NoteCode.Write) kept.Begin(NoteCode.Key).Add(key.Span);
            kept.Begin(code);
            foreach (var argument in arguments) kept.Add(argument.Span);
        }

        return piece with { Items = kept.Bytes.ToArray() };
    }

    /// <param name="key">The database in a byte, and the name.</param>
    private static bool Keeps(KeyPrefix prefix, NoteCode code, ReadOnlySpan<byte> key) => code switch
    {
        NoteCode.Flush or NoteCode.SwapDb => true,
        >= NoteCode.LoadLibrary and <= NoteCode.DeletePartition => false,
        _ => key[0] == prefix.Database && prefix.Begins(key[1..]),
    };
}
