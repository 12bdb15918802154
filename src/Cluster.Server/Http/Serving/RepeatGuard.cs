using Microsoft.AspNetCore.Http;

namespace Cluster.Server.Http.Serving;

/// <summary>
/// Runs a request that has an ID at most once on this node. A browser sends even a POST again by itself, if the connection breaks before
/// the reply. It does so at once, so the latest IDs are enough.
/// </summary>
internal sealed class RepeatGuard
{
    public const string Header = "Cluster-Console-Request";

    private const int IdsMax = 4096;

    private readonly HashSet<Guid> _ids = [];
    private readonly Queue<Guid> _oldestFirst = [];

    public Task CheckAsync(HttpContext context, RequestDelegate next)
    {
        if (!context.Request.Headers.TryGetValue(Header, out var text)) return next(context);
        if (!Guid.TryParse(text, out var id)) return context.FailAsync(StatusCodes.Status400BadRequest, $"{Header}: expected a UUID");
        return TryAdd(id) ? next(context) : context.FailAsync(
            StatusCodes.Status422UnprocessableEntity, "The connection broke before the reply. The request may or may not have run.");
    }

    private bool TryAdd(Guid id)
    {
        lock (_ids)
        {
            if (!_ids.Add(id)) return false;
            _oldestFirst.Enqueue(id);
            if (_oldestFirst.Count > IdsMax) _ids.Remove(_oldestFirst.Dequeue());
            return true;
        }
    }
}
