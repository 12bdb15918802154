namespace Akka.Persistence.Replicated;

/// <summary>Which release of the plugin has begun a partition.</summary>
internal enum Origin
{
    Empty,
    Release030,
    Later,
}

/// <summary>C88: before its first event, a partition gets an empty snapshot of the empty id. Release 0.3.0 wrote none.</summary>
internal sealed class OriginMark(Partition partition)
{
    private Task? _writing;

    public Request Command => Request.Of("JOURNAL.SAVE", partition.Key, "", "0", "1", "0", "0", "1", "");

    public Task EnsureAsync() => _writing is { IsFaulted: false } writing ? writing : _writing = WriteAsync();

    /// <summary>The mark is read last, because it is written first.</summary>
    public async Task<Origin> ReadAsync()
    {
        bool hasIds = await partition.ReadAsync(SeriesNames.Ids, 0, long.MaxValue).AnyAsync().ConfigureAwait(false);
        var mark = await partition.CallAsync(Request.Of("JOURNAL.LIST", partition.Key, "", "0")).ConfigureAwait(false);
        return mark.Bytes is [_, ..] ? Origin.Later : hasIds ? Origin.Release030 : Origin.Empty;
    }

    private async Task WriteAsync()
    {
        if (await partition.LastAsync(SeriesNames.Ids).ConfigureAwait(false) > 0) return;
        try
        {
            await partition.CallAsync(Command).ConfigureAwait(false);
        }
        catch (RefusedException refusal) when (refusal.Code == "NOPERM")
        {
            // A user that may save no snapshots writes as release 0.3.0 did.
        }
    }
}
