using System.Reflection;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.RegularExpressions;
using Xunit;

namespace Cluster.Hosting.Tests;

/// <summary>What the product assumes about the system, and what it may do to its process.</summary>
public class PlatformTests
{
    private const BindingFlags Statics = BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic;

    private static readonly string[] Headers =
    [
        "errno", "fcntl", "limits", "sched", "signal", "stddef", "stdio", "stdlib", "time", "unistd",
        "sys/epoll", "sys/eventfd", "sys/file", "sys/mman", "sys/resource", "sys/socket", "sys/stat", "sys/syscall", "sys/uio",
        "sys/auxv", "sys/prctl", "linux/futex", "linux/mman", "netinet/tcp",
    ];

    private static readonly Type[] Types = Assembly.Load("Cluster.Platform").GetTypes();

    /// <summary>Constants whose names differ from those in C.</summary>
    private static readonly Dictionary<string, string> Renamed = new()
    {
        ["CurrentFolder"] = "AT_FDCWD",
        ["NoFollow"] = "AT_SYMLINK_NOFOLLOW",
        ["OwnerMask"] = "STATX_UID",
        ["InodeMask"] = "STATX_INO",
        ["OwnerOffset"] = "offsetof(struct statx, stx_uid)",
        ["InodeOffset"] = "offsetof(struct statx, stx_ino)",
        ["LinksOffset"] = "offsetof(struct statx, stx_nlink)",
        ["SizeOffset"] = "offsetof(struct statx, stx_size)",
        ["DeviceOffset"] = "offsetof(struct statx, stx_dev_major)",
        ["Readable"] = "EPOLLIN",
        ["Writable"] = "EPOLLOUT",
        ["Exceptional"] = "(EPOLLPRI | EPOLLERR | EPOLLHUP | EPOLLRDHUP)",
        ["EdgeTriggered"] = "EPOLLET",
        ["ControlAdd"] = "EPOLL_CTL_ADD",
        ["WaitPrivate"] = "FUTEX_WAIT_PRIVATE",
        ["WakePrivate"] = "FUTEX_WAKE_PRIVATE",
    };

    [Fact, Trait("Tier", "2"), Trait("Needs", "clang")]
    public void Constants_structures_and_signatures_match_the_headers_of_x64_and_arm64()
    {
        foreach (var (processor, target) in new[] { (Architecture.X64, "x86_64-linux-gnu"), (Architecture.Arm64, "aarch64-linux-gnu") })
        {
            string[] claims = [.. Constants(processor), .. Layouts(), .. Types.SelectMany(Imports).Select(Signature)];
            Assert.True(claims.Length >= 60, $"only {claims.Length} claims were found");
            string source = $$"""
                {{string.Join('\n', Headers.Select(header => $"#include <{header}.h>"))}}
                template<class... T> constexpr long digits() { long n = 0; ((n = n * 10 + sizeof(T)), ...); return n; }
                template<class R, class... A> constexpr long widths(R (*)(A...)) { return digits<R, A...>(); }
                template<class R, class... A> constexpr long widths(R (*)(A..., ...)) { return digits<R, A...>(); }
                {{string.Join('\n', claims.Select(claim => $"static_assert({claim});"))}}
                """;
            Tool.Run("clang", Encoding.UTF8.GetBytes(source),
                $"--target={target}", "-nostdlibinc", $"-isystem/usr/{target}/include", "-std=c++17", "-fsyntax-only", "-xc++", "-");
        }
    }

    [Fact]
    public void Only_the_command_line_changes_the_state_of_the_process()
    {
        const string processWide = @"\bConsole\.|Environment\.(Exit|FailFast|SetEnv)|ThreadPool\.Set|PosixSignalRegistration"
            + @"|AppDomain\.(?!CurrentDomain\.ProcessExit)" // A library may delete its own temporary files at the end.
            + @"|AppContext\.Set|GCSettings\.|SetCurrentDirectory|DefaultThreadCurrent|AWSConfigs|new StopSignals";
        const string programs = @"/Cluster\.(Node/|Sqlite\.Daemon/|Server/Hosting/StopSignals\.cs|TestKit/NodeProgram\.cs)";
        var embedded = Repository.Sources("src")
            .Where(file => !Regex.IsMatch(file.Replace('\\', '/'), programs));
        Assert.All(embedded, file => Assert.DoesNotMatch(processWide, File.ReadAllText(file)));
    }

    private static IEnumerable<MethodInfo> Imports(Type type) =>
        type.GetMethods(Statics).Where(method => method.GetCustomAttribute<LibraryImportAttribute>()?.LibraryName == "libc");

    private static IEnumerable<string> Constants(Architecture processor)
    {
        var fields = Types.Where(type => Imports(type).Any()).SelectMany(type => type.GetFields(Statics)).Where(field => field.IsLiteral);
        Assert.Empty(Renamed.Keys.Except(fields.Select(field => field.Name)));
        foreach (var field in fields.Where(field => Renamed.ContainsKey(field.Name) || !field.Name.Any(char.IsLower)))
            yield return FormattableString.Invariant($"{Renamed.GetValueOrDefault(field.Name, field.Name)} == {field.GetValue(null)}");
        yield return $"O_DIRECTORY == {Named("Libc").GetMethod("DirectoryFlag")!.Invoke(null, [processor])}";
        yield return $"offsetof(epoll_event, data) == {(processor == Architecture.X64 ? 4 : 8)}";
        yield return "sizeof(epoll_event) == offsetof(epoll_event, data) + 8";
        yield return $"SYS_futex == {Named("WakeSignal").GetMethod("FutexCallOf")!.Invoke(null, [processor])}";
    }

    private static string[] Layouts() =>
    [
        $"sizeof(iovec) == {Marshal.SizeOf(Named("IoVector"))}",
        $"offsetof(iovec, iov_len) == {Marshal.OffsetOf(Named("IoVector"), "Length")}",
        $"sizeof(timespec) == {Marshal.SizeOf(Named("TimeSpec"))}",
        $"offsetof(timespec, tv_nsec) == {Marshal.OffsetOf(Named("TimeSpec"), "Nanoseconds")}",
        "sizeof(rlimit) == 16 && offsetof(rlimit, rlim_cur) == 0",
        "sizeof(struct statx) == 256 && offsetof(struct statx, stx_dev_minor) == offsetof(struct statx, stx_dev_major) + 4",
    ];

    /// <summary>The widths of result and parameters, one digit each. Linux passes variadic integers and pointers like any others.</summary>
    private static string Signature(MethodInfo method)
    {
        string name = method.GetCustomAttribute<LibraryImportAttribute>()!.EntryPoint ?? method.Name;
        int declared = name switch { "open" or "fcntl" => 2, "syscall" => 1, _ => int.MaxValue };
        var parameters = method.GetParameters().Take(declared).Select(parameter => parameter.ParameterType);
        var widths = parameters.Prepend(method.ReturnType)
            .Select(type => type.IsPrimitive ? Marshal.SizeOf(type) : type.IsAssignableTo(typeof(SafeHandle)) ? sizeof(int) : nint.Size);
        return $"widths(&{name}) == {string.Concat(widths)}";
    }

    private static Type Named(string name) => Types.Single(type => type.Name == name);
}
