using Xunit;

namespace Cluster.Hosting.Tests;

/// <summary>Tests that change or inspect the whole process, or that need a prompt machine. They run last and one at a time.</summary>
[CollectionDefinition(nameof(WholeProcess), DisableParallelization = true)]
public sealed class WholeProcess;
