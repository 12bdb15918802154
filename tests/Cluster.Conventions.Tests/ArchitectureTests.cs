using System.Text.RegularExpressions;
using Cluster.Commands.Execution;
using Cluster.Platform;
using Cluster.Replication;
using Cluster.Server;
using Cluster.Shards.Batches.Routing;
using Cluster.Storage.Records;
using Cluster.TestSupport;
using ClusterConnections;
using Xunit;

namespace Cluster.Conventions.Tests;

/// <summary>What the project references do not enforce. The replication core knows no Akka, files or clocks.</summary>
public class ArchitectureTests
{
    [Fact]
    public void The_platform_and_the_connections_reference_only_the_runtime() =>
        Assert.DoesNotContain(References(typeof(CurrentPlatform)).Concat(References(typeof(NodeRing))), name => !IsRuntime(name));

    [Fact]
    public void Storage_references_only_the_platform() =>
        Assert.Equal(["Cluster.Platform"], References(typeof(Lsn)).Where(name => !IsRuntime(name)));

    [Fact]
    public void No_project_in_src_compiles_the_files_of_another() => Assert.All(
        Directory.GetFiles(Repository.Path("src"), "*.csproj", SearchOption.AllDirectories),
        project => Assert.DoesNotContain("<Compile Include=", File.ReadAllText(project), StringComparison.Ordinal));

    [Fact]
    public void Buckets_reference_no_log_or_key_engine() => Assert.Equal(
        ["Cluster.Connections", "Cluster.Platform", "K4os.Compression.LZ4", "MongoDB.Bson"],
        References(typeof(Cluster.Buckets.Bucket)).Where(name => !IsRuntime(name)).Order());

    [Fact]
    public void The_server_needs_no_command_line() => Assert.DoesNotContain(
        References(typeof(Release)), name => name is "Cluster.Node" or "System.CommandLine" or "YamlDotNet");

    [Fact]
    public void Commands_reference_only_Storage_the_reader_of_replies_and_Lua() => Assert.DoesNotContain(
        References(typeof(Keyspace)),
        name => !IsRuntime(name) && name is not ("Cluster.Storage" or "Cluster.Platform" or "Cluster.Connections" or "KeraLua"));

    [Fact]
    public void The_replication_core_references_only_Storage() =>
        Assert.Equal(["Cluster.Storage"], References(typeof(ReplicaCore)).Where(name => !IsRuntime(name)));

    [Fact]
    public void Shards_use_of_Akka_only_its_log_levels_templates_and_dead_letter_mark()
    {
        var types = typeof(ShardRouter).Assembly.GetTypes();
        var used = types.SelectMany(CompiledCode.TypesUsedBy).Concat(types.SelectMany(type => type.GetInterfaces()));
        Assert.Equal(
            ["Akka.Event"], used.Select(type => type.Namespace).Where(name => name?.Split('.')[0] == "Akka").Distinct());
    }

    [Fact]
    public void Actors_reference_only_the_layers_below_and_Akka() =>
        Assert.DoesNotContain(References(typeof(Actors.NodeGuardian)),
            name => !IsRuntime(name) && name.Split('.')[0] != "Akka"
                && name is not ("Cluster.Shards" or "Cluster.Replication" or "Cluster.Commands" or "Cluster.Storage" or "Hyperion"
                    or "Cluster.Persistence" or "Google.Protobuf" or "Cluster.Archive" or "Cluster.ObjectStores" or "Cluster.Platform"
                    or "Cluster.Connections"));

    [Fact]
    public void The_persistence_plugin_references_only_Storage_and_Akka_Persistence() => Assert.Equal(
        ["Akka", "Akka.Persistence", "Cluster.Platform", "Cluster.Storage"],
        References(typeof(Persistence.DurableJournal)).Where(name => !IsRuntime(name)).Order());

    [Fact]
    public void Storage_knows_neither_Akka_nor_Redis()
    {
        foreach (string file in Repository.Sources("src", "Cluster.Storage").Concat(Repository.Sources("src", "Cluster.Platform")))
            Refuse(file, @"\bAkka\b|\bRESP\b|\bRedis\b" + (IsInSeam(file) ? "" : @"|\bSystem\.Net\b"));
    }

    [Fact]
    public void Only_the_platform_seam_calls_the_operating_system()
    {
        foreach (string file in Repository.Sources("src").Where(file => !IsInSeam(file)))
        {
            Refuse(file, @"""(libc|kernel32)\b|""/(proc|sys)/|\b(Libc|Unix|Kernel32|Linux[A-Z]\w+)\.[A-Z]|\bPosix(FileLayer|DataFile)\b"
                + @"|new Epoll\b|RawSocketOption|GetMainProgramHandle|\bIsLinux\(|[fF]lushToDisk|\bFlush\(true");
            bool bindsOwnLibrary = Path.GetFileName(file) == "LuaNative.cs" || File.ReadAllText(file).Contains("sqlite3_");
            if (!bindsOwnLibrary) Refuse(file, @"\b(LibraryImport|DllImport|NativeLibrary)\b");
        }
    }

    [Fact]
    [Trait("Guarantee", "G8")]
    public void The_replication_core_knows_neither_Akka_nor_files_nor_clocks()
    {
        foreach (string file in Repository.Sources("src", "Cluster.Replication"))
            Refuse(file, @"\busing Akka|\bIActorRef\b|\bSystem\.IO\b|\bFile\.|\bTimeProvider\b|\bDateTime(Offset)?\b|\bStopwatch\b|"
                + @"\bEnvironment\.|\bRandom\.Shared\b|\bTask\b|\bThread\b|\bShardStore\b|\bShardLog\b");
    }

    [Fact]
    public void The_compiled_client_protocol_uses_no_Akka_and_of_Storage_only_values_and_counters()
    {
        string[] shared = ["Lsn", "ReplicationSlot", "ReplicationSlotKind", "SlotInvalidation", "SlotProgress"];
        var uses = typeof(Release).Assembly.GetTypes()
            .Where(type => type.Namespace?.Split('.') is ["Cluster", "Server", "Redis" or "Users" or "Backend", ..])
            .SelectMany(CompiledCode.TypesUsedBy, (user, used) => (User: user, Used: used)).ToList();
        Assert.Contains(uses, use => use.Used == typeof(Lsn));
        Assert.All(uses, use => Assert.False(
            use.Used.Namespace?.Split('.') is ["Akka", ..] or (
                ["Cluster", "Storage", ..] and not [_, _, "Levels" or "Memory" or "Threading"])
                && !shared.Contains(use.Used.Name),
            $"{use.User} uses {use.Used}"));
    }

    private static bool IsInSeam(string file) =>
        Path.GetFullPath(file).StartsWith(Repository.Path("src", "Cluster.Platform"), StringComparison.Ordinal);

    private static void Refuse(string file, string pattern)
    {
        int number = 0;
        foreach (string line in File.ReadLines(file))
        {
            number++;
            if (line.TrimStart().StartsWith("//", StringComparison.Ordinal)) continue;
            Assert.False(
                Regex.IsMatch(line, pattern), $"{Path.GetRelativePath(Repository.Root, file)}:{number} must not know this: {line.Trim()}");
        }
    }

    private static IEnumerable<string> References(Type type) => type.Assembly.GetReferencedAssemblies().Select(assembly => assembly.Name!);

    private static bool IsRuntime(string name) => name.StartsWith("System.",
        StringComparison.Ordinal) || name is "System" or "netstandard" or "mscorlib" or "Microsoft.Win32.Primitives";
}
