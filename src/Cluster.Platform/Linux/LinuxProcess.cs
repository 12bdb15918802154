using System.Buffers.Text;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using Microsoft.Win32.SafeHandles;

namespace Cluster.Platform.Linux;

/// <summary>What /proc and glibc know about this process.</summary>
internal static unsafe class LinuxProcess
{
    private const int TrimThreshold = -1, MapThreshold = -3;

    /// <summary>It stays open, so that a process without free descriptors can still measure itself.</summary>
    private static SafeFileHandle? s_sizes;

    public static long ResidentBytes()
    {
        Span<byte> line = stackalloc byte[128];
        line = line[..RandomAccess.Read(s_sizes ??= File.OpenHandle("/proc/self/statm"), line, 0)];
        line = line[(line.IndexOf((byte)' ') + 1)..];
        return Utf8Parser.TryParse(line, out long resident, out var end) && Utf8Parser.TryParse(line[(end + 1)..], out long files, out _)
            ? (resident - files) * Environment.SystemPageSize
            : Environment.WorkingSet;
    }

    /// <summary>Otherwise each arena keeps twice the largest block that was freed, where no trim reaches it.</summary>
    public static void KeepHeapSmall()
    {
        if (!TryFindInGlibc("mallopt", out var setOption))
            return;
        ((delegate* unmanaged<int, int, int>)setOption)(MapThreshold, 2 << 20);
        ((delegate* unmanaged<int, int, int>)setOption)(TrimThreshold, 512 << 10);
    }

    public static void TrimHeap()
    {
        if (TryFindInGlibc("malloc_trim", out var trim))
            ((delegate* unmanaged<nuint, int>)trim)(0);
    }

    /// <summary>A time namespace shifts the boot clock under the same boot id.</summary>
    public static Guid BootClockId(Guid boot)
    {
        const string Offsets = "/proc/self/timens_offsets";
        return File.Exists(Offsets)
            ? new Guid(SHA256.HashData([.. boot.ToByteArray(), .. File.ReadAllBytes(Offsets)]).AsSpan(0, 16))
            : boot;
    }

    public static Func<(bool IsBlocked, long ProcessorTicks)> WatchThisThread()
    {
        string file = $"/proc/{new FileInfo("/proc/thread-self").LinkTarget}/stat";
        return () => Look(file);
    }

    /// <summary>A thread that cannot be seen, as when descriptors have run out, counts as blocked.</summary>
    private static (bool IsBlocked, long ProcessorTicks) Look(string file)
    {
        const int state = 0, userTicks = 11, systemTicks = 12;
        try
        {
            if (File.ReadAllText(file).Split(") ") is not [_, var rest]) return (true, 0);
            string[] fields = rest.Split(' ');
            long Number(int field) => long.Parse(fields[field], CultureInfo.InvariantCulture);
            return (fields[state] != "R", Number(userTicks) + Number(systemTicks));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return (true, 0);
        }
    }

    private static bool TryFindInGlibc(string name, out nint function) =>
        NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), name, out function);
}
