using Akka.Actor;

namespace Cluster.Actors.Tests.Persistence;

/// <summary>Named in tests/fixtures/plugin-json-v1, with its namespace and assembly.</summary>
public sealed record Ordered(string Item, int Count, IActorRef? Customer = null);
