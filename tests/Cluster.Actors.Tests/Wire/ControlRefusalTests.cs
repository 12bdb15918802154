using System.Buffers.Binary;
using System.Runtime.Serialization;
using Cluster.Actors.Wire;
using Xunit;

namespace Cluster.Actors.Tests.Wire;

/// <summary>Invalid payloads under a valid manifest.</summary>
public sealed class ControlRefusalTests(ControlFixture fixture) : IClassFixture<ControlFixture>
{
    [Fact]
    public void A_type_that_is_not_listed_is_refused_before_any_of_its_code_runs()
    {
        var bytes = ControlFixture.Rename(fixture.Unfiltered.ToBinary(new SleeperA { Number = 1 }), nameof(SleeperA), nameof(SleeperB));

        Refuse(bytes);
        Refuse(ControlFixture.Rename(Within(new SleeperA { Number = 1 }), nameof(SleeperA), nameof(SleeperB)));
        Assert.False(Alarm.Rang);
    }

    [Fact]
    public void A_listed_type_within_a_generic_one_that_is_not_listed_is_refused()
    {
        Refuse(fixture.Unfiltered.ToBinary(new List<ControlFields> { new([], []) }));
        Refuse(Within(new List<Guid> { Guid.NewGuid() }));
        Refuse(Within(new Dictionary<string, ControlFields> { ["x"] = new([], []) }));
        Refuse(Within(new ControlFields[] { new([], []) }));
    }

    [Fact]
    public void A_message_serialized_as_an_object_instead_of_fields_is_rejected()
    {
        Refuse(fixture.Unfiltered.ToBinary(new GrantRequest(Guid.NewGuid(), 1)));
    }

    [Fact]
    public void A_name_that_would_load_an_assembly_loads_none()
    {
        const string Stranger = "System.Speech, System.Speech";
        var own = $"{typeof(SleeperA).FullName}, {typeof(SleeperA).Assembly.GetName().Name}";
        string? asked = null;
        ResolveEventHandler notice = (_, e) =>
        {
            if (e.Name.Contains("System.Speech", StringComparison.Ordinal)) asked = e.Name;
            return null;
        };
        AppDomain.CurrentDomain.AssemblyResolve += notice;
        try
        {
            Refuse(ControlFixture.Rename(fixture.Unfiltered.ToBinary(new SleeperA()), own, Stranger));
            Assert.Null(asked);
        }
        finally
        {
            AppDomain.CurrentDomain.AssemblyResolve -= notice;
        }
    }

    [Fact]
    public void Payloads_that_are_not_valid_fields_are_rejected()
    {
        Refuse(fixture.Unfiltered.ToBinary("text"));
        Refuse(fixture.Unfiltered.ToBinary(new object[] { 1 }));
        Refuse(fixture.Unfiltered.ToBinary(new ControlFields(["Candidate"], [])));
        Refuse([]);
        Refuse(new byte[ControlSerializer.BytesMax + 1]);
    }

    /// <summary>A length at any offset is trusted only as far as the message has bytes.</summary>
    [Fact]
    public void A_false_length_causes_only_bounded_allocation()
    {
        var sound = Within(new object?[]
        {
            "term", "a", true, Guid.NewGuid(), new[] { Guid.NewGuid() }, new string('x', 300), new ControlFields(["Term"], [1L])
        });
        for (int at = 0; at + 4 <= sound.Length; at++)
        {
            foreach (int length in (int[])[int.MaxValue, 1 << 28, 1 << 20])
            {
                var bytes = sound.ToArray();
                BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(at), length);
                long before = GC.GetAllocatedBytesForCurrentThread();
                Record.Exception(() => fixture.Serializer.FromBinary(bytes, "grant-request"));
                Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 512 * 1024);
            }
        }
    }

    [Fact]
    public void Deep_nesting_is_rejected_without_a_stack_overflow()
    {
        // Repeat the bytes of one nesting level 100,000 times.
        var (less, more) = (Within(Nested(5)), Within(Nested(6)));
        int at = less.AsSpan().CommonPrefixLength(more);
        var level = more.AsSpan(at, more.Length - less.Length).ToArray();
        Assert.Equal<byte>(more, (byte[])[.. less[..at], .. level, .. less[at..]]);
        Refuse([.. less[..at], .. Enumerable.Repeat(level, 100_000).SelectMany(x => x), .. less[at..]]);

        static object Nested(int depth) => new object[] { depth == 0 ? true : Nested(depth - 1) };
    }

    private byte[] Within(object value) => fixture.Unfiltered.ToBinary(new ControlFields(["Candidate", "ProcessId"], [value, 1L]));

    private void Refuse(byte[] bytes) =>
        Assert.ThrowsAny<SerializationException>(() => fixture.Serializer.FromBinary(bytes, "grant-request"));

    public sealed class SleeperA
    {
        public int Number;
    }

    public sealed class SleeperB
    {
        public int Number;

        static SleeperB() => Alarm.Rang = true;

        public SleeperB() => Alarm.Rang = true;
    }

    public static class Alarm
    {
        public static bool Rang { get; set; }
    }
}
