using Cluster.Sqlite.Capture;
using Cluster.Storage.Sqlite;

namespace Cluster.Sqlite.Replication;

/// <summary>All pages of a live database at a transaction. The WAL cannot restart until they are written or this is disposed.</summary>
internal sealed class DatabaseSnapshot(DatabaseChange pages, IDisposable reader) : IDisposable
{
    /// <summary>A store may give up while its thread still reads the pages through the connection's native memory.</summary>
    private readonly Lock _reading = new();

    public required TxId TxId { get; init; }

    public required DateTimeOffset Time { get; init; }

    /// <summary>The value of <see cref="DatabaseMonitor.Rebases"/> for which the transaction id holds.</summary>
    public required int Rebases { get; init; }

    public void WriteTo(Stream to, DateTimeOffset time, string temporaryFolder, CancellationToken cancellation)
    {
        lock (_reading)
        {
            using (reader) pages.WriteLtx(to, TxId.First.Value, TxId.Value, time, temporaryFolder, Observe);
        }

        void Observe(uint number, ReadOnlySpan<byte> page) => cancellation.ThrowIfCancellationRequested();
    }

    public SqliteChecksum ComputeChecksum(CancellationToken cancellation)
    {
        var checksum = SqliteChecksum.Empty(TxId);
        pages.ReadPages((number, page) =>
        {
            cancellation.ThrowIfCancellationRequested();
            checksum = checksum.With(number, page);
        });
        return checksum;
    }

    public void Dispose()
    {
        lock (_reading) reader.Dispose();
    }
}
