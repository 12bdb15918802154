using Cluster.Buckets;

namespace Cluster.Twins.Documents.Pairs;

/// <summary>
/// Two versions of a class write in turn. Consecutive seeds go through every pair of types for one member. The newer version may also have
/// a setter, a hook at load or another spelling, or be a subclass that is opened by itself.
/// </summary>
internal static class PairsProgram
{
    private const int PairsPerSeed = 4;
    private const int Steps = 90;

    private static readonly Type[] NewerClasses =
        [typeof(Plain<,>), typeof(Plain<,>), typeof(WithSetter<,>), typeof(WithHook<,>), typeof(Respelled<,>)];

    public static async Task RunAsync(Run run)
    {
        var random = new Random(run.Seed);
        var types = MemberType.All;
        using var stores = new Stores(run, "pairs");
        using var memory = Bucket.Open(Bucket.InMemory);
        for (int turn = 0; turn < PairsPerSeed; turn++)
        {
            int number = ((run.Seed * PairsPerSeed) + turn) % (types.Length * types.Length);
            var (older, newer) = (types[number / types.Length], types[number % types.Length]);
            var id = random.Pick(typeof(int), typeof(Key), typeof(Reference));
            var pair = new Pair(run, $"{run.Name}-{turn}", turn == 0 ? stores.Place : "memory", $"{older} -> {newer}, id {id.Name}");
            var (first, second) = turn == 0 ? (stores.First, stores.Second) : (DocumentStore.For(memory), DocumentStore.For(memory));
            await RunAsync(
                random.Next(), Start(typeof(Older<,>), first, older, newer), Start(random.Pick(NewerClasses), second, newer, older));

            ISide Start(Type version, DocumentStore store, MemberType own, MemberType other) => (ISide)Activator.CreateInstance(
                typeof(Side<,,>).MakeGenericType(version.MakeGenericType(id, own.Type), id, own.Type), store, pair, own, other)!;
        }

        var (pets, text) = (new Pair(run, $"{run.Name}-pets", stores.Place, "subclasses"), MemberType.Text);
        bool hasCats = random.OneIn(4);
        await RunAsync(
            random.Next(),
            new Side<Pet, int, string>(stores.First, pets, text, text) { Create = own => hasCats && own.OneIn(4) ? new Cat() : new Dog() },
            new Side<Dog, int, string>(stores.Second, pets, text, text));
    }

    private static async Task RunAsync(int seed, ISide older, ISide newer)
    {
        var random = new Random(seed);
        for (int step = 0; step < Steps; step++)
        {
            // Each step has its own numbers, so one that a build refuses does not change the later ones.
            var own = new Random(random.Next());
            await (step < 5 || own.OneIn(2) ? older : newer).StepAsync(own);
        }
    }
}
