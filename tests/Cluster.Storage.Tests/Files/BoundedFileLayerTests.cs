using Cluster.Platform;
using Cluster.Storage.Files;
using Cluster.Storage.Log.Segments;
using Xunit;

namespace Cluster.Storage.Tests.Files;

[Trait("Platform", "Linux")]
public sealed class BoundedFileLayerTests : IDisposable
{
    private const int Limit = 4;

    private readonly string _folder = Directory.CreateTempSubdirectory().FullName;
    private readonly BoundedFileLayer _layer = new(CurrentPlatform.Files, Limit);
    private readonly List<IDataFile> _files = [];

    public void Dispose()
    {
        _files.ForEach(file => file.Dispose());
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public void Many_files_are_read_by_several_threads_through_few_descriptors()
    {
        Create(100);
        Assert.Equal(Limit, Descriptors().Length);

        Parallel.For(0, 20_000, new ParallelOptions { MaxDegreeOfParallelism = 3 }, i => Assert.Equal(i % 9, FirstByteOf(_files[i % 9])));

        Assert.InRange(Descriptors().Length, 1, Limit + 3);
    }

    [Fact]
    public void A_file_stays_readable_after_it_is_renamed_or_deleted_and_its_name_is_used_again()
    {
        Create(20);
        _layer.Rename(PathOf(0), PathOf(50));
        _layer.Delete(PathOf(1));
        _layer.Delete(PathOf(19));
        File.WriteAllBytes(PathOf(1), [99]);

        Assert.Equal(Enumerable.Range(0, 20), _files.Select(FirstByteOf));

        _files.ForEach(file => file.Dispose());
        Assert.Equal(19, Directory.GetFiles(_folder).Length);
        Assert.Empty(Descriptors());
    }

    [Fact]
    public void A_file_with_unsynced_writes_keeps_its_descriptor()
    {
        Create(1);
        _files[0].Write(0, new byte[1]);

        Create(20);

        Assert.Contains(PathOf(0), Descriptors());
    }

    private static int FirstByteOf(IDataFile file)
    {
        var bytes = new byte[1];
        Assert.Equal(1, file.Read(0, bytes));
        return bytes[0];
    }

    private void Create(int count)
    {
        foreach (var i in Enumerable.Range(_files.Count, count))
        {
            _files.Add(_layer.Open(PathOf(i), FileOpening.Create));
            _files[i].Write(0, new[] { (byte)i });
            _files[i].Sync();
        }
    }

    private string PathOf(int file) => Path.Combine(_folder, new SegmentName(new Lsn(file + 1), Lsn.None).ToString());

    private string[] Descriptors() =>
    [
        .. Directory.GetFiles("/proc/self/fd").Select(link => new FileInfo(link).LinkTarget ?? "")
            .Where(target => target.StartsWith(_folder, StringComparison.Ordinal)),
    ];
}
