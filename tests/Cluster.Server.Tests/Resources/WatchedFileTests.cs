using Cluster.Server.Resources;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Server.Tests.Resources;

public class WatchedFileTests
{
    [Fact]
    public async Task A_replacement_with_the_same_time_and_length_is_a_change()
    {
        using var folder = new TemporaryFolder();
        string path = folder.File("watched", "one"), next = folder.File("next", "two");
        File.SetLastWriteTimeUtc(next, DateTime.UnixEpoch);
        File.SetLastWriteTimeUtc(path, DateTime.UnixEpoch);
        var changed = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var watch = new WatchedFile(() => changed.TrySetResult(File.ReadAllText(path)) ? null : "twice", path);

        File.Move(next, path, overwrite: true);
        Assert.Equal("two", await changed.Task.WaitAsync(TimeSpan.FromSeconds(60)));
    }
}
