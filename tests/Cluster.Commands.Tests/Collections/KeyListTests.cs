using Cluster.Commands.Collections;

namespace Cluster.Commands.Tests;

public class KeyListTests
{
    [Theory]
    [InlineData(int.MaxValue)]
    [InlineData(3)]
    public void A_reused_list_finds_exactly_the_keys_since_it_was_cleared(int hashMask)
    {
        var (list, random) = (new KeyList<Key>(), new Random(1));
        for (int round = 0; round < Loops.Of(400); round++)
        {
            var model = new List<Key>();
            for (int tries = random.Next(round % 50 == 0 ? 3000 : 40); tries > 0; tries--)
            {
                var key = new Key(random.Next(round % 2 == 0 ? 5000 : 30), hashMask);
                Assert.Equal(model.IndexOf(key), list.IndexOf(key));
                if (model.Contains(key)) continue;
                model.Add(key);
                list.Add(key);
            }

            Assert.Equal(model, list.Keys.ToArray());
            list.Clear();
        }
    }

    private readonly record struct Key(int Number, int HashMask)
    {
        public override int GetHashCode() => Number & HashMask;
    }
}
