namespace Cluster.Server.Api.Slots;

/// <summary>The node's present settings for consumers of the feed of strings.</summary>
/// <param name="StallTimeout">How long one may take no bytes. Zero is no limit.</param>
/// <param name="GetsAllDatabases">Whether one that names no database gets all of them.</param>
/// <param name="CountEviction">Called when one is disconnected for stalling.</param>
internal sealed record ConsumerRules(Func<TimeSpan> StallTimeout, Func<bool> GetsAllDatabases, Action CountEviction);
