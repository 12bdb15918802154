using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Serialization;
using Cluster.Persistence.Tests.Support;
using Xunit;
using TestKit = Akka.TestKit.Xunit2.TestKit;

namespace Cluster.Persistence.Tests;

public sealed class PayloadCodecTests : IDisposable
{
    private readonly PluginFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("", 7)]
    [InlineData("serializer = json", 0)]
    public async Task The_applications_binding_of_all_objects_holds_unless_the_section_names_a_serializer(string line, long recovered)
    {
        using var kit = new TestKit(ConfigurationFactory.ParseString(_folder.SettingsWith(line) + $$"""
            akka.test.single-expect-default = 60s
            akka.actor.serializers.money = "{{typeof(MoneySerializer).AssemblyQualifiedName}}"
            akka.actor.serialization-bindings { "System.Object" = money }
            """));
        var plugins = Akka.Persistence.Persistence.Instance.Apply(kit.Sys);
        var write = new AtomicWrite(new Persistent(Money.Of(7), 1, "p", writerGuid: "w"));
        plugins.JournalFor("").Tell(new WriteMessages([write], kit.TestActor, 1), kit.TestActor);
        await kit.ExpectMsgAsync<WriteMessagesSuccessful>();
        await kit.ExpectMsgAsync<WriteMessageSuccess>();
        plugins.SnapshotStoreFor("").Tell(new SaveSnapshot(new SnapshotMetadata("p", 1, DateTime.MinValue), Money.Of(7)), kit.TestActor);
        await kit.ExpectMsgAsync<SaveSnapshotSuccess>();

        plugins.SnapshotStoreFor("").Tell(new LoadSnapshot("p", SnapshotSelectionCriteria.Latest, long.MaxValue), kit.TestActor);
        Assert.Equal(recovered, ((Money)(await kit.ExpectMsgAsync<LoadSnapshotResult>()).Snapshot.Snapshot).ToCents());
        plugins.JournalFor("").Tell(new ReplayMessages(1, 1, 1, "p", kit.TestActor), kit.TestActor);
        Assert.Equal(recovered, ((Money)(await kit.ExpectMsgAsync<ReplayedMessage>()).Persistent.Payload).ToCents());
        await kit.Sys.Terminate();
    }

    /// <summary>JSON loses its private field.</summary>
    public sealed class Money
    {
        private long _cents;

        public static Money Of(long cents) => new() { _cents = cents };

        public long ToCents() => _cents;
    }

    public sealed class MoneySerializer(ExtendedActorSystem system) : Serializer(system)
    {
        public override int Identifier => 4712;

        public override bool IncludeManifest => false;

        public override byte[] ToBinary(object obj) => BitConverter.GetBytes(((Money)obj).ToCents());

        public override object FromBinary(byte[] bytes, Type type) => Money.Of(BitConverter.ToInt64(bytes));
    }
}
