using Xunit;

namespace Cluster.Scenarios;

/// <summary>Scenarios that keep every core busy. They run last and one at a time. All others mostly wait, and run side by side.</summary>
[CollectionDefinition(nameof(Alone), DisableParallelization = true)]
public sealed class Alone;
