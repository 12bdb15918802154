using Xunit;

// The tests look at the state of the whole process.
[assembly: CollectionBehavior(DisableTestParallelization = true)]
