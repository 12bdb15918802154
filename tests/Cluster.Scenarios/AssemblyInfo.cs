using Xunit;

// Each scenario runs several processes, so parallel scenarios would starve each other.
[assembly: CollectionBehavior(DisableTestParallelization = true)]
