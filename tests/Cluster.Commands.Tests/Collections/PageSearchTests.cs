using static Cluster.Commands.Tests.TestKeys;

namespace Cluster.Commands.Tests;

/// <summary>The shortcuts with which pages are searched and counts are decoded.</summary>
public class PageSearchTests
{
    [Fact]
    public void Keys_that_differ_only_in_zeros_or_after_eight_bytes_are_told_apart_and_ordered()
    {
        var (keys, random) = (new TestKeys(), new Random(1));
        var collection = keys.Keyspace.Open("key"u8, KeyType.SortedSet)!;
        var model = new SortedList<string, string>(StringComparer.Ordinal);
        for (int step = 0; step < Loops.Of(20_000); step++)
        {
            string key = new(random.GetItems<char>("\0\0\0\0\0\u0001\u00ff", random.Next(50) == 0 ? 130 : random.Next(20)));
            bool isNew = model.TryAdd(key, key);
            Assert.Equal(isNew, collection.Table.Set(Bytes(key), Bytes(key)));
            Assert.Equal(isNew, collection.Tree.Set(Bytes(key), Bytes(key)));
            Assert.Equal((model.IndexOfKey(key), true), (collection.Tree.RankOf(Bytes(key), out bool found), found));
        }
    }

    [Fact]
    public void Numbers_in_bulk_have_the_same_bytes_as_one_by_one()
    {
        var random = new Random(1);
        for (int round = 0; round < Loops.Of(2000); round++)
        {
            uint[] numbers = new uint[random.Next(66)];
            var (single, bulk) = (new ByteBuffer(), new ByteBuffer());
            for (int i = 0; i < numbers.Length; i++)
                single.AppendVarint(numbers[i] = (uint)random.NextInt64(random.Next(30) == 0 ? 1L << random.Next(33) : 129));
            bulk.AppendVarints(numbers);
            Assert.Equal(single.Span, bulk.Span);
            uint[] read = new uint[65];
            Assert.Equal(numbers, read[..Varint.ReadAll(bulk.Span, read)]);
        }
    }

    [Fact]
    public void A_number_that_is_changed_in_place_may_change_its_length()
    {
        var (random, numbers, bytes, read) = (new Random(1), new uint[64], new ByteBuffer(), new uint[64]);
        bytes.AppendVarints(numbers);
        for (int round = 0; round < Loops.Of(5000); round++)
        {
            int index = random.Next(numbers.Length);
            uint changed = (uint)random.NextInt64(1L << random.Next(33));
            bytes.AddToVarint(Varint.Skip(bytes.Span, index), (long)changed - numbers[index]);
            numbers[index] = changed;
            Assert.Equal(numbers, read[..Varint.ReadAll(bytes.Span, read)]);
        }
    }
}
