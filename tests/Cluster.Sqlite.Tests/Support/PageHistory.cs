using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite.Tests;

/// <summary>A model database that changes, grows and shrinks at random. TXID n is written at second n.</summary>
internal sealed class PageHistory(int seed, bool checksums = false)
{
    private readonly Random _random = new(seed);
    private readonly List<byte[][]> _states = [[]];

    public static ReadOnlySpan<byte> Marker => "a secret in every page"u8;

    public int PageSize { get; set; } = 512;

    public TxId Position => new((ulong)_states.Count - 1);

    public byte[] Latest => At(Position);

    public static DateTimeOffset Second(double second) => DateTimeOffset.FromUnixTimeSeconds(1_700_000_000).AddSeconds(second);

    public static LtxHeader Header(ulong id, uint commit, int pageSize = 512) =>
        new() { PageSize = pageSize, Commit = commit, MinTxId = new(id), MaxTxId = new(id), Timestamp = Second(id) };

    public static Task<LtxFileInfo> PutAsync(IReplicaStore store, byte[] file, int level = 0)
    {
        var header = LtxHeader.Read(file);
        return store.WriteAsync(level, header.MinTxId, header.MaxTxId, header.Timestamp, target => target.Write(file));
    }

    public byte[] At(TxId id) => [.. _states[(int)id.Value].SelectMany(page => page)];

    public async Task WriteAsync(IReplicaStore store, int count)
    {
        for (var i = 0; i < count; i++)
            await PutAsync(store, Next());
    }

    public byte[] Next(int? pageCount = null)
    {
        var before = _states[^1];
        var pages = new byte[pageCount ?? Math.Max(1, before.Length + _random.Next(-3, 5))][];
        var header = Header(Position.Next.Value, (uint)pages.Length, PageSize)
            with { HasChecksums = checksums, PreApplyChecksum = Position.IsZero ? 0 : Checksum(before) };
        var file = new MemoryStream();
        using var encoder = new LtxEncoder(file, header, (LtxPageEncoding)_random.Next(2));
        for (var i = 0; i < pages.Length; i++)
        {
            var changed = i >= before.Length || before[i].Length != PageSize || _random.Next(4) == 0;
            pages[i] = changed ? NewPage() : before[i];
            if (changed)
                encoder.WritePage((uint)i + 1, pages[i]);
        }

        encoder.Finish(Checksum(pages));
        _states.Add(pages);
        return file.ToArray();
    }

    private byte[] NewPage()
    {
        var page = new byte[PageSize];
        _random.NextBytes(page.AsSpan(0, _random.Next(2) == 0 ? PageSize : 60));
        Marker.CopyTo(page);
        return page;
    }

    private ulong Checksum(byte[][] pages) =>
        checksums ? pages.Select((page, i) => LtxChecksum.OfPage((uint)i + 1, page)).Aggregate(LtxChecksum.Empty, LtxChecksum.Toggle) : 0;
}
