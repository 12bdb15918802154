using Xunit;

namespace Cluster.Hosting.Tests;

/// <summary>Tests that change or inspect the state of the whole process. They run last and one at a time.</summary>
[CollectionDefinition(nameof(WholeProcess), DisableParallelization = true)]
public sealed class WholeProcess;
