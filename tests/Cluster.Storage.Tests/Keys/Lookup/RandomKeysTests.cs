using Cluster.Platform.Memory;
using Cluster.Storage.Keys.Lookup;
using Xunit;
using static Cluster.Storage.Tests.Keys.Lookup.KeyDirectoryTests;

namespace Cluster.Storage.Tests.Keys.Lookup;

[Trait("Tier", "2")]
public class RandomKeysTests
{
    private const long Now = 1000;
    private const int StepsMax = 2500;

    public static IEnumerable<object[]> Cases() =>
        from keys in (int[])[1000, 100_000]
        from others in (string[])["live", "deleted", "expired", "shortened", "elsewhere"]
        select new object[] { keys, others };

    [Theory, MemberData(nameof(Cases))]
    public void A_pick_takes_few_steps_at_any_size_whatever_has_become_of_the_other_keys(int keys, string others)
    {
        using var directory = new KeyDirectory(new EpochDomain());
        int[] survivors = [7, keys / 2, keys - 1];
        for (var i = 0; i < keys; i++)
        {
            var isOther = !survivors.Contains(i);
            var hash = isOther && others == "elsewhere" ? HashOf(i).InSpace(300) : HashOf(i);
            directory.Put(hash, LocationOf(i), isOther && others == "expired" ? Now : i % 2 * (Now + 1));
        }

        foreach (var i in Enumerable.Range(0, keys).Except(survivors))
        {
            if (others == "deleted")
                directory.Remove(HashOf(i));
            if (others == "shortened")
                directory.Put(HashOf(i), LocationOf(i), Now - 1);
        }

        var random = new Random(1);
        var picked = Enumerable.Range(0, 200).Select(_ => Pick(directory, random)!.Value.Hash).ToHashSet();
        if (others == "live")
            Assert.InRange(picked.Count, 150, 200);
        else
            Assert.Equal(survivors.Select(HashOf).ToHashSet(), picked);

        foreach (var i in survivors)
            directory.Remove(HashOf(i));
        Assert.Equal(others == "live", Pick(directory, random) is not null);
    }

    [Fact]
    public void A_pick_finds_a_key_exactly_if_one_is_live() => Support.Programs.Check(30, 1500, program =>
    {
        using var directory = new KeyDirectory(new EpochDomain());
        var (live, random) = (new HashSet<int>(), new Random(1));
        foreach (var step in program.Select(step => step & int.MaxValue))
        {
            var (key, action) = (step % 5000, step / 5000 % 100);
            if (action >= 90 && live.Count > 0)
                key = live.First();
            live.Remove(key);
            if (action >= 95)
                directory.Remove(HashOf(key));
            else
                directory.Put(HashOf(key), LocationOf(key), action switch { 0 => 0, 1 => Now + 1, _ => Now });
            if (action < 2)
                live.Add(key);
            var picked = Pick(directory, random);
            Assert.True(picked is { } found ? live.Select(HashOf).Contains(found.Hash) : live.Count == 0);
        }
    });

    private static ScannedKey? Pick(KeyDirectory directory, Random random)
    {
        var keys = new RandomKeys(directory, pending: null, space: 0, Now, random, static _ => false);
        var picked = keys.Pick();
        Assert.InRange(keys.Steps, 1, StepsMax);
        return picked;
    }
}
