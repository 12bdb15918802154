using Cluster.Commands.Collections;
using static Cluster.Commands.Tests.TestKeys;

namespace Cluster.Commands.Tests;

/// <summary>Tables and trees beside .NET's collections. Each grows to several levels and shrinks to nothing.</summary>
public class CollectionModelTests
{
    private const int Steps = 40_000;

    public static TheoryData<int> Seeds => [1, 2, 3, 4];

    [Theory, MemberData(nameof(Seeds))]
    public void A_table_matches_a_dictionary_and_leaves_no_page_behind(int seed)
    {
        var (keys, random) = (new TestKeys(seed), new Random(seed));
        var model = new Dictionary<string, string>();
        for (int step = 0; step < Steps; step++)
        {
            var table = Open(keys, random).Table;
            string key = KeyOf(random.Next(Steps / 8));
            if (Grows(step, random)) Assert.Equal(!model.ContainsKey(key), table.Set(Bytes(key), Bytes(model[key] = ValueOf(random))));
            else Assert.Equal(model.Remove(key), table.Remove(Bytes(key)));
            key = KeyOf(random.Next(Steps / 8));
            Assert.Equal(model.GetValueOrDefault(key), table.TryFind(Bytes(key), out var entry) ? Text(entry.Value) : null);
            Assert.Equal(model.Count, table.Count);
            if (step % 4000 != 0) continue;
            var all = new Dictionary<string, string>();
            foreach (var each in table) all.Add(Text(each.Key), Text(each.Value));
            Assert.Equal(model, all);
        }

        foreach (string key in model.Keys) Assert.True(Open(keys, random).Table.Remove(Bytes(key)));
        keys.Keyspace.EndCommand();
        Assert.Equal(0, keys.Count);
    }

    [Theory, Trait("Tier", "2"), MemberData(nameof(Seeds))]
    public void A_tree_by_key_matches_a_sorted_list_and_leaves_no_page_behind(int seed)
    {
        var (keys, random) = (new TestKeys(seed), new Random(seed));
        var model = new SortedList<string, string>(StringComparer.Ordinal);
        for (int step = 0; step < Steps; step++)
        {
            var tree = Open(keys, random).Tree;
            string key = KeyOf(random.Next(Steps / 2));
            if (Grows(step, random)) Assert.Equal(!model.ContainsKey(key), tree.Set(Bytes(key), Bytes(model[key] = ValueOf(random))));
            else Assert.Equal(model.Remove(key), tree.Remove(Bytes(key)));
            Assert.Equal(model.Count, tree.Count);
            if (model.Count == 0) continue;
            int rank = random.Next(model.Count);
            Assert.Equal(model.GetValueAtIndex(rank), Text(tree.At(rank).Value));
            Assert.Equal((rank, true), (tree.RankOf(Bytes(model.GetKeyAtIndex(rank)), out bool found), found));
            if (step % 4000 == 0) AssertValues([.. model.Values], tree);
        }

        foreach (string key in model.Keys.OrderBy(_ => random.Next())) Assert.True(Open(keys, random).Tree.Remove(Bytes(key)));
        keys.Keyspace.EndCommand();
        Assert.Equal(0, keys.Count);
    }

    [Theory, Trait("Tier", "2"), MemberData(nameof(Seeds))]
    public void A_tree_by_rank_matches_a_list_and_leaves_no_page_behind(int seed)
    {
        var (keys, random) = (new TestKeys(seed), new Random(seed));
        var model = new List<string>();
        for (int step = 0; step < 2 * Steps; step++)
        {
            var tree = Open(keys, random).Tree;
            int rank = random.Next(3) switch { 0 => 0, 1 => model.Count, _ => random.Next(model.Count + 1) };
            string value = ValueOf(random);
            if (Grows(step / 2, random))
            {
                tree.InsertAt(rank, Bytes(value));
                model.Insert(rank, value);
            }
            else if (rank < model.Count && random.Next(4) == 0)
            {
                tree.SetAt(rank, Bytes(model[rank] = value));
            }
            else
            {
                int count = Math.Min(model.Count, step > Steps && random.Next(200) == 0 ? 500 : 1);
                rank = Math.Min(rank, model.Count - count);
                tree.RemoveRange(rank, count);
                model.RemoveRange(rank, count);
            }

            Assert.Equal(model.Count, tree.Count);
            if (step % 4000 == 0) AssertValues(model, tree);
        }

        Open(keys, random).Tree.RemoveRange(0, model.Count);
        keys.Keyspace.EndCommand();
        Assert.Equal(0, keys.Count);
    }

    [Fact]
    public void A_scan_returns_every_lasting_entry_while_the_table_grows_and_shrinks()
    {
        var (keys, random) = (new TestKeys(), new Random(1));
        for (int i = 0; i < 2000; i++) Open(keys, random).Table.Set(Bytes($"stays{i}"), default);
        var seen = new HashSet<string>();
        ulong cursor = 0;
        for (int round = 0; round == 0 || cursor != 0; round++)
        {
            var table = Open(keys, random).Table;
            var scan = table.Scan(cursor, 50);
            while (scan.MoveNext()) seen.Add(Text(scan.Current.Key));
            cursor = scan.Cursor;
            for (int i = 0; i < 10_000; i++) _ = round % 2 == 0 ? table.Set(Bytes($"goes{i}"), default) : table.Remove(Bytes($"goes{i}"));
        }

        Assert.Equal(2000, seen.Count(key => key.StartsWith("stays", StringComparison.Ordinal)));
    }

    [Fact]
    public void One_change_of_a_large_collection_writes_about_a_kilobyte_at_most()
    {
        var (keys, random) = (new TestKeys(), new Random(1));
        void Add(int number)
        {
            var collection = keys.Keyspace.Open("c"u8, KeyType.SortedSet)!;
            collection.Table.Set(Bytes($"member{number}"), "12345678"u8);
            collection.Tree.Set(Bytes($"{random.Next()}member{number}"), default);
        }

        for (int i = 0; i < 200_000; i++) Add(i);
        keys.Keyspace.EndCommand();
        long before = keys.WrittenBytes;
        for (int i = 0; i < 1000; i++)
        {
            Add(-i - 1);
            keys.Keyspace.EndCommand();
        }

        Assert.InRange((keys.WrittenBytes - before) / 1000, 100, 1200);
    }

    [Fact]
    public void A_copy_has_pages_of_its_own()
    {
        var (keys, random) = (new TestKeys(), new Random(1));
        List<string> model = [.. Enumerable.Range(0, 5000).Select(_ => ValueOf(random))];
        for (int i = 0; i < model.Count; i++) Open(keys, random).Tree.InsertAt(i, Bytes(model[i]));
        keys.Keyspace.EndCommand();
        keys.Keyspace.Copy("c"u8, "copy"u8);
        Open(keys, random).Tree.RemoveRange(0, model.Count);
        keys.Keyspace.EndCommand();
        AssertValues(model, keys.Keyspace.Open("copy"u8, KeyType.List)!.Tree);
    }

    private static Collection Open(TestKeys keys, Random random)
    {
        if (random.Next(3) == 0) keys.Keyspace.EndCommand();
        keys.NoteStored();
        return keys.Keyspace.Open("c"u8, KeyType.List)!;
    }

    private static bool Grows(int step, Random random) => random.Next(10) < (step < Steps / 2 ? 9 : 2);

    private static string KeyOf(int number) => number % 97 == 0 ? number + new string('k', 700) : number == 1 ? "" : $"key{number}";

    private static string ValueOf(Random random) =>
        random.Next(10) == 0 ? "" : random.Next() + new string('v', random.Next(20) == 0 ? 1000 : random.Next(150));

    private static void AssertValues(List<string> expected, Tree tree)
    {
        var (forwards, backwards) = (new List<string>(), new List<string>());
        foreach (var entry in tree) forwards.Add(Text(entry.Value));
        foreach (var entry in tree.Read(tree.Count - 1, backwards: true)) backwards.Add(Text(entry.Value));
        backwards.Reverse();
        Assert.Equal(expected, forwards);
        Assert.Equal(expected, backwards);
    }
}
