using System.Buffers;
using Cluster.Buckets.Replication;
using Cluster.Shards.PageLogs;
using Cluster.Sqlite.Capture;
using Cluster.Sqlite.Formats;
using Cluster.Storage.Sqlite;
using Pages = System.Collections.Generic.SortedDictionary<uint, byte[]>;

namespace Cluster.Server.Sqlite;

/// <summary>
/// The <see cref="EntrySteps"/> of a sync (docs/formats/page-log.md#steps). The sync has only the last version of each page. So a step has
/// the pages that its transaction wrote, each as a delta from its next version, and the steps are written and read from last to first.
/// </summary>
internal static class SyncSteps
{
    /// <param name="change">A piece within <see cref="EntrySteps.BytesMax"/>, or a single transaction.</param>
    public static byte[][] Of(DatabaseChange change)
    {
        if (!change.HasSeveralCommits) return [];
        byte[] frames = ArrayPool<byte>.Shared.Rent((int)change.WalBytes);
        change.ReadFrames(frames.AsSpan(0, (int)change.WalBytes));
        var steps = Write(frames.AsMemory(0, (int)change.WalBytes), change.PageSize);
        ArrayPool<byte>.Shared.Return(frames);
        return steps;
    }

    /// <summary>One LTX file for each transaction of a sync, in order. Without steps, that is the sync itself.</summary>
    public static List<Stream> Split(Stream sync, IReadOnlyList<byte[]> steps)
    {
        sync.Position = 0;
        if (steps.Count == 0) return [sync];
        using var decoder = new LtxDecoder(sync);
        var header = decoder.Header;
        Pages last = [];
        while (decoder.MoveNext()) last.Add(decoder.PageNumber, decoder.Page.ToArray());

        Pages next = new(last);
        List<(uint Commit, Pages Pages)> transactions = [];
        foreach (byte[] step in steps.Reverse()) transactions.Add(Read(step, next, header.PageSize));
        transactions.Reverse();

        // What the steps leave as the sync has it is not the last transaction's.
        Pages stepped = [];
        foreach (var (commit, pages) in transactions)
        {
            foreach (uint number in stepped.Keys.Where(number => number > commit).ToList()) stepped.Remove(number);
            foreach (var (number, page) in pages) stepped[number] = page;
        }

        foreach (var (number, page) in stepped)
            if (page.AsSpan().SequenceEqual(last.GetValueOrDefault(number))) last.Remove(number);
        transactions.Add((header.Commit, last));
        return transactions.ConvertAll(transaction => Encode(header with { Commit = transaction.Commit }, transaction.Pages));
    }

    private static byte[][] Write(ReadOnlyMemory<byte> frames, int pageSize)
    {
        var transactions = Transactions(frames, pageSize);
        uint lastCommit = transactions[^1].Commit;
        Dictionary<uint, ReadOnlyMemory<byte>> next = [];
        foreach (var (number, page) in transactions.SelectMany(transaction => transaction.Pages))
            if (number <= lastCommit) next[number] = page;

        byte[][] steps = new byte[transactions.Count - 1][];
        using var step = new MemoryStream();
        using var writer = new BinaryWriter(step);
        for (int i = steps.Length - 1; i >= 0; i--)
        {
            var (commit, pages) = transactions[i];
            step.SetLength(0);
            writer.Write(commit);
            foreach (var (number, page) in pages)
            {
                // SQLite may have written a page early, which the transaction then cuts off.
                if (number > commit) continue;
                writer.Write(number);
                PageDelta.Write(page.Span, next.TryGetValue(number, out var basis) ? basis.Span : new byte[pageSize], writer);
                next[number] = page;
            }

            steps[i] = step.ToArray();
        }

        return steps;
    }

    /// <summary>For each one, the size of the database after it, and the last frame of each of its pages.</summary>
    private static List<(uint Commit, Dictionary<uint, ReadOnlyMemory<byte>> Pages)> Transactions(ReadOnlyMemory<byte> frames, int pageSize)
    {
        List<(uint, Dictionary<uint, ReadOnlyMemory<byte>>)> transactions = [];
        Dictionary<uint, ReadOnlyMemory<byte>> pages = [];
        for (; !frames.IsEmpty; frames = frames[(SqliteWalReader.FrameHeaderBytes + pageSize)..])
        {
            var frame = new SqliteWalFrame(frames.Span);
            pages[frame.PageNumber] = frames.Slice(SqliteWalReader.FrameHeaderBytes, pageSize);
            if (frame.Commit == 0) continue;
            transactions.Add((frame.Commit, pages));
            pages = [];
        }

        return transactions;
    }

    /// <param name="next">The versions of the pages after this step. It gets the step's.</param>
    private static (uint Commit, Pages Pages) Read(byte[] step, Pages next, int pageSize)
    {
        using var reader = new BinaryReader(new MemoryStream(step));
        uint commit = reader.ReadUInt32();
        Pages pages = [];
        while (reader.BaseStream.Position < step.Length)
        {
            uint number = reader.ReadUInt32();
            byte[] page = next.TryGetValue(number, out byte[]? basis) ? [.. basis] : new byte[pageSize];
            PageDelta.Apply(reader, page);
            pages.Add(number, page);
            next[number] = page;
        }

        return (commit, pages);
    }

    private static Stream Encode(LtxHeader header, Pages pages)
    {
        var file = new MemoryStream();
        using var encoder = new LtxEncoder(file, header);
        foreach (var (number, page) in pages) encoder.WritePage(number, page);
        encoder.Finish();
        file.Position = 0;
        return file;
    }
}
