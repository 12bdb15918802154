using Cluster.Archive.Restore;
using Cluster.ObjectStores.Stores;

namespace Cluster.Node.Verbs.Archive;

/// <summary>
/// Keeps a restore from taking one store of a move for the whole archive (docs/design/archive.md#moving-to-another-store). The archived
/// meta shard says whether a move was under way when that store got its last record.
/// </summary>
/// <param name="otherUrl">The value of --with.</param>
internal sealed class MovedArchive(RestoreRequest request, string? otherUrl, bool acceptsGap, TextWriter errors)
{
    /// <summary>Runs the restore on that archive, or on both stores together. Returns its exit code.</summary>
    public async Task<int> RestoreAsync(
        OpenArchive archive, Func<OpenArchive, CancellationToken, Task<int>> restore, CancellationToken cancellation)
    {
        if (otherUrl is not null)
        {
            var address = StoreAddress.Parse(otherUrl);
            if (UrlOf(address) == UrlOf(archive.Address)) throw new NodeRefusedException("--with must name another store than --from");
            var other = address.OpenForReading(archive.Retries);
            await using var closing = other.ConfigureAwait(false);
            var both = await JoinedStore.OpenAsync(archive.Store, archive.Root, other, address.Prefix, archive.Retries, cancellation)
                .ConfigureAwait(false);
            return await restore(archive with { Store = both }, cancellation).ConfigureAwait(false);
        }

        // A named moment needs no check, because it is refused unless every shard reaches it.
        if (!request.IsLatest) return await restore(archive, cancellation).ConfigureAwait(false);
        var past = await RestoredPast.ReadAsync(archive, cancellation).ConfigureAwait(false);
        if (past.Move is { } move && (move.HoldsLog || UrlOf(archive.Address) != move.From.TrimEnd('/'))) ReportMove(move);
        int code = await restore(archive, cancellation).ConfigureAwait(false);
        if (code == ExitCode.Ok && past.Failure is { } cause)
            errors.WriteLine($"cluster: it is unknown whether this archive was being moved to another store: {cause}");
        return code;
    }

    private static string UrlOf(StoreAddress address) => (address.Folder ?? address.Text).TrimEnd('/');

    private void ReportMove(ArchiveMove move)
    {
        string problem = $"this archive ends during its move from {move.From} to {move.To}, so the other store may have newer records";
        if (!acceptsGap)
            throw new RestoreRefusedException([], [], $"{problem}. If the move was finished, restore from the new store. Otherwise add "
                + "--with and the URL of the other store. If that is lost, --accept-gap restores what this one has.");
        errors.WriteLine($"cluster: {problem}");
    }
}
