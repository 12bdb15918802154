using System.Buffers.Binary;
using Cluster.Commands.Collections;
using static Cluster.Commands.Tests.TestKeys;

namespace Cluster.Commands.Tests;

/// <summary>A tree with several levels of branches, against a sorted list.</summary>
[Trait("Tier", "2")]
public class DeepTreeTests
{
    private const int Steps = 60_000;

    /// <summary>Three of them fill a leaf.</summary>
    private static readonly byte[] Value = new byte[140];

    /// <param name="scores">Keys with the same score have the same first eight bytes.</param>
    [Theory]
    [InlineData(1, 1 << 30)]
    [InlineData(2, 300)]
    [InlineData(3, 2)]
    public void Ranks_stay_right_while_branches_are_split_and_freed(int seed, int scores)
    {
        var (keys, random, model) = (new TestKeys(seed), new Random(seed), new List<string>());
        for (int step = 0; step < Steps; step++)
        {
            if (random.Next(3) == 0) EndCommand(keys);
            if (step % 97 == 0 && model.Count > 0) AbandonChanges(keys, new Random(step), scores);
            var set = Open(keys);
            if (random.Next(20) < (step / (Steps / 4) % 2 == 0 ? 19 : 4))
            {
                string key = KeyOf(random, scores, step);
                Assert.True(set.Tree.Set(Bytes(key), Value));
                model.Insert(~model.BinarySearch(key, StringComparer.Ordinal), key);
            }
            else if (model.Count > 0)
            {
                int first = random.Next(model.Count), count = Math.Min(model.Count - first, random.Next(1000) == 0 ? 600 : 1);
                if (count == 1) Assert.True(set.Tree.Remove(Bytes(model[first])));
                else set.Tree.RemoveRange(first, count);
                model.RemoveRange(first, count);
            }

            string wanted = model.Count == 0 || step % 2 == 0 ? KeyOf(random, scores, -step - 1) : model[random.Next(model.Count)];
            int rank = model.BinarySearch(wanted, StringComparer.Ordinal);
            Assert.Equal((rank < 0 ? ~rank : rank, rank >= 0), (set.Tree.RankOf(Bytes(wanted), out bool found), found));
        }

        foreach (string key in model) Assert.True(Open(keys).Tree.Remove(Bytes(key)));
        EndCommand(keys);
        Assert.Equal(0, keys.Count);
    }

    private static Collection Open(TestKeys keys) => keys.Keyspace.Open("z"u8, KeyType.SortedSet)!;

    private static void AbandonChanges(TestKeys keys, Random random, int scores)
    {
        EndCommand(keys);
        var tree = Open(keys).Tree;
        long first = random.NextInt64(tree.Count);
        tree.RemoveRange(first, Math.Min(tree.Count - first, random.Next(400)));
        for (int i = 0; i < 40; i++) tree.Set(Bytes(KeyOf(random, scores, Steps + i)), Value);
        keys.Keyspace.Abandon();
    }

    private static void EndCommand(TestKeys keys)
    {
        keys.Keyspace.EndCommand();
        keys.NoteStored();
    }

    /// <summary>Some begin with the lowest or the highest eight bytes.</summary>
    private static string KeyOf(Random random, int scores, int number)
    {
        Span<byte> score = stackalloc byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(score, random.Next(50) == 0 ? -random.Next(2) : (long)random.Next(scores) << 24);
        return Text(score) + number;
    }
}
