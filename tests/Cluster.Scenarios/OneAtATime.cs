using Xunit;

// Real nodes elect by real timeouts, and a neighbour that starts three more on the same cores makes those expire.
[assembly: CollectionBehavior(DisableTestParallelization = true)]
