using Cluster.Shards.Topology;

namespace Cluster.Server.PageLogHosting;

/// <summary>A request on its way to another node that serves a page log.</summary>
/// <param name="Target">The path and query, as they are to be sent.</param>
internal sealed record ForwardedRequest(NodeView Node, HttpMethod Method, string Target, ReadOnlyMemory<byte> Body)
{
    public Dictionary<string, string?> Headers { get; } = [];

    /// <summary>After each such time without the whole reply, <see cref="GivesUp"/> is asked.</summary>
    public required TimeSpan Patience { get; init; }

    /// <summary>A slow writer is awaited, and a replaced one is not.</summary>
    public required Func<bool> GivesUp { get; init; }

    /// <summary>That saves a round trip. But a request to a silent node then has an unknown outcome, and is not simply refused.</summary>
    public bool ReusesStream { get; init; }
}

/// <summary>A forwarded request has no whole reply.</summary>
internal sealed class ForwardingException(Exception cause, bool mayHaveRun) : Exception(cause.Message, cause)
{
    /// <summary>False if it was certainly not sent.</summary>
    public bool MayHaveRun => mayHaveRun;
}
