namespace Akka.Persistence.Replicated.Snapshots;

/// <summary>The snapshots of one persistence id. They travel and are stored in parts, and appear with their last one (C44).</summary>
/// <param name="claim">That of a migration.</param>
internal sealed class StoredSnapshots(Partition partition, string id, string? claim = null)
{
    private const int PartBytes = 512 << 10, RandomBits = 20;

    /// <summary>Returns the number of parts, or 0 if the condition has failed.</summary>
    /// <param name="highestMax">If set, it is saved only while its number has no snapshot, and the id's highest is not above this.</param>
    public async Task<int> SaveAsync(SnapshotMetadata metadata, ReadOnlyMemory<byte> bytes, long? highestMax = null)
    {
        long token = TokenAbove(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() << RandomBits);
        int parts = 1 + (bytes.Length - 1) / PartBytes;
        for (int part = 0; part < parts;)
        {
            var rest = bytes[(part * PartBytes)..];
            var request = Begin(highestMax is null ? "JOURNAL.SAVE" : "JOURNAL.SAVENX");
            request.Add(metadata.SequenceNr).Add(token).Add(metadata.Timestamp.Ticks).Add(part).Add(parts);
            request.Add(rest.Span[..Math.Min(rest.Length, PartBytes)]).WithClaim(claim);
            if (highestMax is { } limit) request.Add(limit);
            var reply = await partition.CallAsync(request).ConfigureAwait(false);
            if (reply.Number < 0) return 0;
            if (reply.Number == 0) part++;
            else token = TokenAbove(reply.Number);
        }

        return parts;

        // The clock only saves a round trip. The random part tells concurrent writers apart.
        static long TokenAbove(long least) => least + Random.Shared.Next(1, 1 << RandomBits);
    }

    public async Task<SelectedSnapshot?> LoadAsync(SnapshotSelectionCriteria criteria, PayloadCodec codec)
    {
        for (Listed? lost = null; await FindAsync(criteria).FirstOrDefaultAsync().ConfigureAwait(false) is { } found; lost = found)
        {
            if (found == lost) throw new InvalidDataException($"A part of the snapshot {found.Number} of '{id}' is missing.");
            if (await ReadAsync(found).ConfigureAwait(false) is { } bytes)
                return new SelectedSnapshot(new SnapshotMetadata(id, found.Number, found.Timestamp), codec.Read(bytes));
        }

        return null;
    }

    /// <summary>Returns how many have matched.</summary>
    public async Task<int> DeleteAsync(SnapshotSelectionCriteria criteria)
    {
        int count = 0;
        await foreach (var some in FindAsync(criteria).Chunk(64).ConfigureAwait(false))
            count += (await Task.WhenAll(some.Select(DropAsync)).ConfigureAwait(false)).Length;
        return count;
    }

    public Task<Reply> DropAsync(Listed one) => partition.CallAsync(Begin("JOURNAL.DROP").Add(one.Number).Add(one.Token).WithClaim(claim));

    /// <summary>Null if the snapshot was replaced or deleted meanwhile.</summary>
    public async Task<Entry?> ReadAsync(Listed snapshot)
    {
        using var bytes = new MemoryStream();
        for (int part = 0; part < snapshot.Parts; part++)
        {
            var reply = await partition.CallAsync(Begin("JOURNAL.LOAD").Add(snapshot.Token).Add(part)).ConfigureAwait(false);
            if (reply.Bytes is null) return null;
            bytes.Write(reply.Bytes);
        }

        return new Entry(snapshot.Number, bytes.GetBuffer().AsMemory(0, (int)bytes.Length));
    }

    /// <summary>The newest first.</summary>
    public async IAsyncEnumerable<Listed> FindAsync(SnapshotSelectionCriteria criteria)
    {
        for (long last = criteria.MaxSequenceNr; last >= Math.Max(0, criteria.MinSequenceNr);)
        {
            var page = Entry.ReadAll((await partition.CallAsync(Begin("JOURNAL.LIST").Add(last)).ConfigureAwait(false)).Bytes!);
            foreach (var one in page.Select(Listed.Read).Reverse())
            {
                bool isTooOld = one.Number < criteria.MinSequenceNr || one.Timestamp < criteria.MinTimestamp;
                if (!isTooOld && one.Timestamp <= criteria.MaxTimeStamp) yield return one;
            }

            last = page.Count == 0 ? -1 : page[0].Number - 1;
        }
    }

    private Request Begin(string command) => Request.Of(command, partition.Key, id);

    public sealed record Listed(long Number, long Token, long Parts, DateTime Timestamp)
    {
        public static Listed Read(Entry entry) =>
            new(entry.Number, entry.TakeNumber(), entry.TakeNumber(), new DateTime(entry.TakeNumber(), DateTimeKind.Utc));
    }
}
