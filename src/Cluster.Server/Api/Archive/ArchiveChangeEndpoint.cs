using Cluster.Server.Api.ConsoleRoutes;
using Cluster.Server.Backend;
using Cluster.Server.Control.Archiving;
using Cluster.Server.Http.Serving;
using Cluster.Server.Users;
using Microsoft.AspNetCore.Http;
using static Cluster.Server.Api.ConsoleRoutes.ConsoleRequest;

namespace Cluster.Server.Api.Archive;

/// <summary>The routes that give the archive a new key or another store.</summary>
/// <param name="mover">Null for a port that has no node behind it.</param>
internal sealed class ArchiveChangeEndpoint(NodeHandle self, ArchiveKeyChange key, ArchiveMover? mover)
{
    public const string KeyPath = "/api/archive/key", MovePath = "/api/archive/move";

    public HttpRoute[] Routes() =>
    [
        new(HttpRoute.Post, KeyPath, Replying(ChangeKeyAsync), Right.Admin),
        new(HttpRoute.Post, MovePath, Replying(MoveAsync), Right.Admin),
    ];

    private async Task<ArchiveKeyDocument> ChangeKeyAsync(ConsoleRequest request)
    {
        Admit(request);
        return await key.OrderAsync(await request.ReadAsync<ArchiveKeyRequest>("a recipient").ConfigureAwait(false)).ConfigureAwait(false);
    }

    private async Task<ArchiveMoveDocument> MoveAsync(ConsoleRequest request)
    {
        Admit(request);
        var order = await request.ReadAsync<ArchiveMoveRequest>("the field to").ConfigureAwait(false);
        return await mover!.StepAsync(order, request.Aborted).ConfigureAwait(false);
    }

    private void Admit(ConsoleRequest request)
    {
        request.RequireAllRights();
        if (mover is null || self.Backend is null) throw new RequestRefusedException(StatusCodes.Status503ServiceUnavailable, self.Loading);

        // Such a node takes no part in a move, and does not report whether its shards still need an earlier key.
        if (self.Topology.Current.Nodes.FirstOrDefault(node => node.Levels?.Highest < Features.LevelOf(Feature.ArchiveMoves)) is { } older)
            throw RequestRefusedException.Invalid($"nothing was changed, because {older.Name} runs an older release. Upgrade it first");
    }
}
