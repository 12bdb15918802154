using System.Diagnostics;

namespace Cluster.Sqlite.Client;

/// <summary>
/// Ends a stream that its session has given up, in the background. It may hold the write lock, and the failure that caused this may hit the
/// first attempt too. So that is repeated. If all attempts fail, the writer ends the stream at its idle limit.
/// </summary>
internal static class StreamRelease
{
    /// <summary>The default of that limit.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    /// <param name="lane">Serves the first attempt, and is then given back.</param>
    public static void OfBaton(RemoteDatabase database, string baton, WriteLanes.Lane? lane) => _ = RunAsync(database, baton, null, lane);

    /// <summary>For a request without a reply. Only that has the baton of the stream which it leaves.</summary>
    public static void OfRequest(RemoteDatabase database, Guid request) => _ = RunAsync(database, null, request, lane: null);

    private static async Task RunAsync(RemoteDatabase database, string? baton, Guid? request, WriteLanes.Lane? lane)
    {
        var (call, start) = (Call.InBackground(), Stopwatch.GetTimestamp());
        var pipeline = Hrana.Write(baton, [], closes: true, call, new() { Abandons = request });
        bool isOver;
        using (lane)
        {
            if (lane is not null) await OwnThreads.Enter();
            isOver = await TrySendAsync(lane is null ? call : call.Blocking(lane.Connection)).ConfigureAwait(false);
        }

        while (!isOver && Stopwatch.GetElapsedTime(start) < Patience)
        {
            await call.PauseAsync().ConfigureAwait(false);
            isOver = await TrySendAsync(call).ConfigureAwait(false);
        }

        // False if another attempt may do better.
        async Task<bool> TrySendAsync(Call attempt)
        {
            try
            {
                await database.SendAsync(pipeline, mayCommit: false, attempt, CancellationToken.None).ConfigureAwait(false);
                return true;
            }
            catch (ClusterSqliteException error)
            {
                return !error.IsTransient || error.IsStreamExpired;
            }
        }
    }
}
