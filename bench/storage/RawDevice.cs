using System.Diagnostics;
using Cluster.Platform.Files;
using Cluster.Platform.Linux;

namespace Cluster.Bench.Storage;

/// <summary>Measures the device with plain system calls, as the baseline for disk-bound rows.</summary>
internal static class RawDevice
{
    /// <summary>How far the store zeroes ahead of small writes (docs/decisions/0001-log-files-and-shard-count.md).</summary>
    private const int ZeroStep = 256 << 10;

    /// <summary>
    /// Sequential write and fdatasync pairs per second, with the store's file layout. Small writes overwrite a zeroed region that is
    /// extended in steps. Large writes grow the file.
    /// </summary>
    public static double WritesPerSecond(string folder, int bytes, TimeSpan time)
    {
        var path = Path.Combine(folder, "raw");
        using var file = new PosixFileLayer().Open(path, FileOpening.Replace);
        try
        {
            var data = new byte[bytes];
            Random.Shared.NextBytes(data);
            var step = new byte[bytes + ZeroStep];
            data.CopyTo(step, 0);
            file.Sync();
            long count = 0, offset = 0, end = 0;
            var watch = Stopwatch.StartNew();
            for (; watch.Elapsed < time; count++, offset += bytes)
            {
                if (offset + bytes > end && bytes < ZeroStep / 2)
                {
                    file.Write(offset, step);
                    end = offset + step.Length;
                }
                else
                {
                    file.Write(offset, data);
                }

                file.Sync();
            }

            return count / watch.Elapsed.TotalSeconds;
        }
        finally
        {
            File.Delete(path);
        }
    }

    /// <summary>Seconds to read the files from the device, one after the other, with reads of 1 MiB and the kernel's read-ahead.</summary>
    public static double ReadCold(IReadOnlyList<string> files, out long bytes)
    {
        Devices.Evict(files);
        var buffer = GC.AllocateUninitializedArray<byte>(1 << 20, pinned: true);
        bytes = 0;
        var watch = Stopwatch.StartNew();
        foreach (var path in files)
        {
            using var file = File.OpenHandle(path);
            Devices.AdviseSequentialReading(file);
            for (long offset = 0; ;)
            {
                var count = RandomAccess.Read(file, buffer, offset);
                if (count == 0)
                    break;
                offset += count;
                bytes += count;
            }
        }

        return watch.Elapsed.TotalSeconds;
    }

    /// <summary>Reads the files into the page cache.</summary>
    public static void Warm(IEnumerable<string> files)
    {
        var buffer = GC.AllocateUninitializedArray<byte>(1 << 20, pinned: true);
        foreach (var path in files)
        {
            using var file = File.OpenHandle(path);
            for (long offset = 0; RandomAccess.Read(file, buffer, offset) is > 0 and var count; offset += count)
            {
            }
        }
    }

    /// <summary>Random reads per second from the page cache. This is the upper bound for gets.</summary>
    public static double WarmReadsPerSecond(IReadOnlyList<string> files, int bytes, TimeSpan time)
    {
        var open = files.Select(static path => new PosixFileLayer().Open(path, FileOpening.Read)).ToArray();
        var lengths = open.Select(static file => file.Length).ToArray();
        try
        {
            Span<byte> buffer = stackalloc byte[bytes];
            var random = new Random(1);
            long count = 0;
            var watch = Stopwatch.StartNew();
            while (watch.Elapsed < time)
            {
                for (var i = 0; i < 256; i++, count++)
                {
                    var file = random.Next(open.Length);
                    open[file].Read(random.NextInt64(lengths[file] - bytes), buffer);
                }
            }

            return count / watch.Elapsed.TotalSeconds;
        }
        finally
        {
            foreach (var file in open)
                file.Dispose();
        }
    }
}
