using Xunit;

namespace Cluster.Scenarios;

/// <summary>
/// Tests that keep every core busy, or need a prompt machine. They run last and one at a time. .ci/steps finds them by their files' names.
/// </summary>
[CollectionDefinition(nameof(Alone), DisableParallelization = true)]
public sealed class Alone;
