using Cluster.Archive.Restore;
using Cluster.Node.Verbs.Archive;
using Cluster.Server.Api.Recovery;
using Cluster.Storage.Threading;

namespace Cluster.Node.Verbs.RedisKeys;

/// <summary>Some Redis keys of a past moment, in a temporary folder that needs room for them alone. Disposal deletes it.</summary>
internal sealed class ArchivedRedisKeys : IDisposable
{
    private readonly WriterPool _writers = new();
    private readonly ScratchFolder _folder;
    private readonly string? _createdPlace;
    private PastKeys? _keys;

    private ArchivedRedisKeys(string? place)
    {
        _createdPlace = Path.Exists(place) ? null : place;
        _folder = ScratchFolder.Create(place ?? Path.GetTempPath());
    }

    public PastKeys Keys => _keys!;

    /// <param name="wants">Gets names, and system keys too. Null restores everything, which is faster than sieving it.</param>
    /// <param name="keepsExpired">Removes the expiry times of what was live at that moment.</param>
    public static async Task<ArchivedRedisKeys> ReadAsync(
        ArchivedMoment moment, Func<ReadOnlySpan<byte>, bool>? wants, bool keepsExpired, CancellationToken cancellation)
    {
        var archived = new ArchivedRedisKeys(moment.Scratch);
        try
        {
            using var progress = new ProgressLine(moment.Errors);
            var options = ArchiveRestoreVerb.OptionsOf(
                moment.Archive, archived._folder.Content, archived._writers, keepsExpired, moment.AcceptGap, progress);
            options = options with { Waiting = moment.Errors.WriteLine, OnlyKeys = wants };
            var report = await ArchiveRestore.RunAsync(options, moment.Request, cancellation).ConfigureAwait(false);
            progress.Dispose();
            foreach (var lacking in report.Lacking) moment.Errors.WriteLine(RestorePlanText.Of(lacking));
            archived._keys = new PastKeys(options, moment.Request, report, cancellation);
            return archived;
        }
        catch
        {
            archived.Dispose();
            throw;
        }
    }

    public void Dispose()
    {
        using (_folder)
        using (_writers)
            _keys?.Dispose();
        if (Directory.Exists(_createdPlace) && !Directory.EnumerateFileSystemEntries(_createdPlace).Any()) Directory.Delete(_createdPlace);
    }
}
