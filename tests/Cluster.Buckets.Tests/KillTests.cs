using System.Diagnostics;
using Cluster.TestSupport;

namespace Cluster.Buckets.Tests;

public class KillTests : BucketTest
{
    private const int Window = 40;

    [Fact]
    public async Task A_killed_writer_loses_no_commit_and_its_replica_catches_up()
    {
        var random = new Random(1);
        for (int round = 0; round < Loops.Of(4); round++)
        {
            string[] arguments = [typeof(KillTests).Assembly.Location, PathOf("primary"), PathOf("replica")];
            using var writer = Process.Start(new ProcessStartInfo("dotnet", arguments) { RedirectStandardOutput = true })!;
            string? printed = null;
            try
            {
                for (int i = random.Next(1, 40); i > 0; i--) printed = await writer.StandardOutput.ReadLineAsync().WaitAsync(Patience);
                Thread.SpinWait(random.Next(50_000));
            }
            finally
            {
                writer.Kill();
            }

            Assert.NotNull(printed);
            while (await writer.StandardOutput.ReadLineAsync() is { } line) printed = line;
            await writer.WaitForExitAsync();
            using Bucket primary = Open(), replica = Open("replica");
            int last = LastId(primary);
            Assert.InRange(last - int.Parse(printed), 0, 1);
            Assert.Equal(Enumerable.Range(1, last).TakeLast(Window).Select(Numbered), primary.Find());
            replica.Verify();
            CatchUp(primary, replica);
            AssertSamePages(primary, replica);
        }
    }

    /// <summary>The writer. It prints the number of each transaction after the commit.</summary>
    internal static void Write(string[] paths)
    {
        using Bucket primary = Bucket.Open(paths[0], Tiny with { SyncThreshold = 4 }), replica = Bucket.Open(paths[1], Tiny);
        primary.SetReplicationCallback(batch => Apply(replica, batch), new() { MaxBatchBytes = 50_000 });
        primary.EnsureIndex("n");
        for (int id = LastId(primary) + 1; ; id++)
        {
            using var transaction = primary.BeginTransaction();
            transaction.Insert(Numbered(id));
            transaction.Delete(BucketQuery.ById(id - Window));
            transaction.Commit();
            Console.WriteLine(id);
            if (id % 10 == 0) primary.Vacuum();
        }
    }

    private static BsonDocument Numbered(int id) => Doc(id, id % 13 * 1000);

    private static int LastId(Bucket bucket) => bucket.Find(new BucketQuery { Sort = "-_id" }).FirstOrDefault()?["_id"].AsInt32 ?? 0;
}
