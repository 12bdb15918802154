using System.Text;
using Cluster.Storage.Keys.Lookup;
using Cluster.TestSupport.Storage;
using Xunit;

namespace Cluster.Storage.Tests.Keys.Lookup;

public sealed class ScanPageTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(1500)]
    [InlineData(3000)]
    [InlineData(0, 1u << 28)]
    [InlineData(3000, 1u << 28)]
    public void Pages_are_bounded_and_keep_each_key_once_whatever_is_written_later(int committed, uint step = 1)
    {
        using var harness = new StoreHarness(seed: 1);
        var store = harness.Store;
        string[] keys = [.. Enumerable.Range(1000, 3000).Select(static i => $"key:{i}")];
        foreach (var key in keys)
            Assert.True(store.AppendPut(harness.Term, 1, session: default, StoreHarness.Bytes(key), "v"u8).Appended);
        store.AdvanceCommit(new Lsn(committed));

        List<ScanPage> pages = [store.TakeScanPage(0, 10, withPending: true, step)];
        while (pages[^1].Next != 0)
            pages.Add(store.TakeScanPage(pages[^1].Next, 10, withPending: true, step));
        store.AdvanceCommit(store.AppendFlushKeys(harness.Term, 2, session: default).Lsn);

        var found = new List<string>();
        var name = new byte[8];
        foreach (var page in pages)
        {
            Assert.InRange(page.Count, 0, 300);
            Assert.Equal(0u, page.Next % step);
            foreach (var key in page.InOrder())
            {
                Assert.Equal(ValueReadOutcome.Copied, page.ReadKey(key.Location, name, out _, now: 0));
                found.Add(Encoding.ASCII.GetString(name));
            }

            page.Dispose();
        }

        Assert.Equal(keys, found.Order(StringComparer.Ordinal));
    }
}
