using Cluster.Archive.Moves;
using Xunit;

namespace Cluster.Archive.Tests.Moves;

public sealed class MoveChoiceTests
{
    /// <summary>Shard 0 becomes 1 and 2. A move of 2 to 3 is cancelled. Then 1 becomes 4 and 5.</summary>
    private static readonly MoveHistory History = new(
    [
        Shard(0, 3, bornIn: 0, leftIn: 1), Shard(0, 1, 1, 3), Shard(2, 3, 1, 0), Shard(2, 3, 2, 2), Shard(0, 0, 3, 0), Shard(1, 1, 3, 0),
    ]);

    [Fact]
    public void Any_cuts_give_every_key_once_and_no_child_that_is_known_to_be_unready()
    {
        bool?[] answers = [false, true, null];
        for (var cuts = 0; cuts < 3 * 3 * 3 * 3 * 3 * 3 * 3 * 3; cuts++)
        {
            var chosen = History.After(MoveChoice.Make(History, child => Answer(child), parent => Answer(6 + parent)));
            Assert.Equal([0, 1, 2, 3], chosen.Select(shard => History[shard]).SelectMany(KeysOf).Order());
            Assert.DoesNotContain(chosen, shard => shard > 0 && Answer(shard) == false);

            // A sealed parent is chosen only if a child is known to be unready.
            Assert.False(chosen is [0] && Answer(6) == true && Answer(1) != false && Answer(2) != false);

            bool? Answer(int digit) => answers[cuts / (int)Math.Pow(3, digit) % 3];
        }

        static IEnumerable<int> KeysOf(ArchivedShard shard) => Enumerable.Range(shard.First, shard.Last - shard.First + 1);
    }

    private static ArchivedShard Shard(int first, int last, int bornIn, int leftIn) =>
        new(0, 1, first, last, leftIn == 0 ? ArchivedLife.Serving : ArchivedLife.Gone, bornIn, leftIn);
}
