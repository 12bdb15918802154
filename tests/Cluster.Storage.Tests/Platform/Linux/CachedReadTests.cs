using Cluster.Platform.Linux;
using Xunit;

namespace Cluster.Storage.Tests.Platform.Linux;

/// <summary>
/// Reads that must never wait for the disk. File systems without support (overlayfs, tmpfs) leave all reads to the blocking path.
/// </summary>
[Trait("Platform", "Linux")]
public sealed class CachedReadTests : IDisposable
{
    private const int POSIX_FADV_DONTNEED = 4;
    private const int Length = 256 << 10;

    // Use the build's disk: a temporary folder may be a tmpfs, which never evicts pages.
    private readonly string _path = Path.Combine(AppContext.BaseDirectory, $"cached-{Guid.NewGuid():N}");
    private readonly IDataFile _file;
    private readonly byte[] _content = new byte[Length];
    private readonly bool _isReported;

    public CachedReadTests()
    {
        new Random(1).NextBytes(_content);
        _file = new PosixFileLayer().Open(_path, FileOpening.Create);
        _file.Write(0, _content);
        _file.Sync();
        _isReported = IsReportedBySystem();
    }

    [Fact]
    public void Recent_writes_are_read_from_the_page_cache_where_supported()
    {
        var bytes = new byte[5000];
        Assert.Equal(_isReported, _file.TryReadCached(4000, bytes));
        if (_isReported) Assert.Equal(_content[4000..9000], bytes);
    }

    [Fact]
    public void A_cached_read_fails_instead_of_waiting_for_the_disk()
    {
        var bytes = new byte[5000];
        using var other = File.OpenHandle(_path);
        // The call starts a read-ahead. If the thread is preempted, that may end before the kernel looks at the page.
        Assert.Contains(Enumerable.Range(0, 100), _ =>
        {
            Assert.Equal(0, Libc.Advise(other, 0, 0, POSIX_FADV_DONTNEED));
            return !_file.TryReadCached(4000, bytes);
        });
        Assert.Equal(bytes.Length, _file.Read(4000, bytes));
        Assert.Equal(_isReported, _file.TryReadCached(4000, bytes));
        Assert.Equal(_content[4000..9000], bytes);
    }

    [Fact]
    public void A_cached_read_past_the_end_of_the_file_fails()
    {
        Assert.False(_file.TryReadCached(Length - 100, new byte[101]));
        Assert.Equal(_isReported, _file.TryReadCached(Length - 100, new byte[100]));
    }

    [Fact]
    public void A_long_range_is_not_read_through_the_cached_path() => Assert.False(_file.TryReadCached(0, new byte[Length]));

    private unsafe bool IsReportedBySystem()
    {
        using var file = File.OpenHandle(_path);
        byte one;
        var range = new Libc.IoVector { Base = (nint)(&one), Length = 1 };
        return Libc.ReadVector(file, &range, 1, 0, Libc.RWF_NOWAIT) == 1;
    }

    public void Dispose()
    {
        _file.Dispose();
        File.Delete(_path);
    }
}
