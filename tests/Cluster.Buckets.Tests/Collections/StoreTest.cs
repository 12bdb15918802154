namespace Cluster.Buckets.Tests.Collections;

/// <summary>Gives a test a store, and the file below it.</summary>
public abstract class StoreTest : BucketTest
{
    protected StoreTest()
    {
        File = Open();
        Store = DocumentStore.For(File);
    }

    protected Bucket File { get; }

    protected DocumentStore Store { get; }

    protected static async Task<BucketException> FailsAsync(BucketError error, Func<Task> action)
    {
        var thrown = await Assert.ThrowsAsync<BucketException>(action);
        Assert.True(error == thrown.Error, thrown.ToString());
        return thrown;
    }
}
