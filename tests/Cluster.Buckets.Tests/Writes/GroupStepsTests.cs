using Cluster.Buckets.Commands;
using Cluster.Buckets.Documents;
using Cluster.Buckets.Writes;
using Cluster.TestSupport;

namespace Cluster.Buckets.Tests.Writes;

public class GroupStepsTests : BucketTest
{
    private static readonly StepLimits Limits = new(Count: 6, Bytes: 200_000);

    private IReadOnlyList<byte[]> _steps = [];

    private BucketOptions Stepped =>
        Manual with { CommitLog = (_, steps) => _steps = steps, StepLimits = () => Limits, MarksRewrites = true };

    [Fact]
    public void Each_step_has_the_documents_and_marks_that_its_write_would_have_committed_alone()
    {
        var random = new Random(1);
        Bucket grouped = Open("grouped", Stepped), alone = Open("alone", Stepped);
        int rounds = Loops.Of(40), compared = 0;
        for (int round = 0; round < rounds; round++)
        {
            using var committed = grouped.OpenState();
            using var group = new WriteGroup(grouped);
            List<string> expected = [];
            while (expected.Count < 10 && group.HasRoom)
            {
                var write = NextWrite(random);
                long sequence = alone.Sequence;
                Assert.Equal(Record.Exception(() => alone.Write(write))?.Message, group.Run(new(write, null)).Failure?.Message);
                using var state = alone.OpenState();
                if (alone.Sequence > sequence) expected.Add(Describe(state));
            }

            group.Commit();
            Assert.InRange(_steps.Count, expected.Count - 1, Limits.Count);
            Assert.InRange(_steps.Sum(step => step.Length), 0, Limits.Bytes);
            var replayed = committed;
            foreach (var (step, description) in _steps.Zip(expected)) Assert.Equal(description, Describe(replayed = replayed.After(step)));
            using var last = grouped.OpenState();
            if (_steps.Count < expected.Count) Assert.Equal(expected[^1], Describe(last));
            compared += _steps.Count;
        }

        Assert.InRange(compared, rounds, int.MaxValue);
    }

    [Fact]
    public void The_golden_steps_apply()
    {
        using var empty = Open("empty").OpenState();
        var first = empty.After(File.ReadAllBytes(Golden("group-0.step")));
        var second = first.After(File.ReadAllBytes(Golden("group-1.step")));
        Assert.Equal([1], first.InOrderOfIds(first.Own).Select(document => document.Id));
        Assert.Equal([1, 2], second.InOrderOfIds(second.Own).Select(document => document.Id));
    }

    private static string Golden(string name) => Repository.Path("tests", "fixtures", "entry-steps-v1", name);

    /// <summary>An insert may fail, and an update to the same value leaves a mark.</summary>
    private static Func<BucketTransaction, BsonDocument> NextWrite(Random random)
    {
        int id = random.Next(20), size = random.Next(1 << random.Next(6, 19));
        return random.Next(5) switch
        {
            0 => open => new("deleted", open.Delete(BucketQuery.ById(id))),
            1 => open => new("id", open.Insert(Doc(id))),
            2 => open => new("updated", open.Update($"{{_id: {{$lt: {id}}}}}", "{$set: {same: 1}}")),
            _ => open => new("replaced", open.Replace(id, Doc(id, size), upsert: true)),
        };
    }

    private static string Describe(StoredState state)
    {
        var documents = state.InOrderOfIds(state.Own).Select(one => $"{one.Id}:{DocumentVersion.Of(one.Bson)}");
        return $"{string.Join(' ', documents)}; marks {string.Join(' ', state.Rewritten(collection: null))}";
    }
}
