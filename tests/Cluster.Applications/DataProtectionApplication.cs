using System.Text;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.DependencyInjection;
using StackExchange.Redis;

namespace Cluster.Applications;

/// <summary>Each item is a new key in the key ring.</summary>
internal sealed class DataProtectionApplication(string writer, string reader) : IApplication
{
    private readonly ConnectionMultiplexer _writer = ConnectionMultiplexer.Connect(writer);
    private readonly ConnectionMultiplexer _reader = ConnectionMultiplexer.Connect(reader);
    private readonly Dictionary<int, (Guid Key, byte[] Secret)> _secrets = [];
    private Dictionary<Guid, IKey> _ring = [];

    public Task PutAsync(int item)
    {
        using var instance = Start(_writer);
        var key = instance.GetRequiredService<IKeyManager>().CreateNewKey(DateTimeOffset.UtcNow, DateTimeOffset.UtcNow.AddDays(90));
        _secrets[item] = (key.KeyId, key.CreateEncryptor()!.Encrypt(Encoding.UTF8.GetBytes(Report.ValueOf(item)), Array.Empty<byte>()));
        return Task.CompletedTask;
    }

    public Task<string?> GetAsync(int item)
    {
        var (id, secret) = _secrets[item];
        if (!_ring.ContainsKey(id))
        {
            // The library throws if a key is in the list twice.
            using var instance = Start(_reader);
            _ring = instance.GetRequiredService<IKeyManager>().GetAllKeys().ToDictionary(key => key.KeyId);
        }

        byte[]? plain = _ring.GetValueOrDefault(id)?.CreateEncryptor()!.Decrypt(secret, Array.Empty<byte>());
        return Task.FromResult(plain is null ? null : Encoding.UTF8.GetString(plain));
    }

    public Task TourAsync(int tour)
    {
        using ServiceProvider first = Start(_writer), second = Start(_reader);
        string cookie = first.GetDataProtector("cookies").Protect($"user {tour}");
        Report.Expect("a cookie of another instance", $"user {tour}", second.GetDataProtector("cookies").Unprotect(cookie));
        return Task.CompletedTask;
    }

    private static ServiceProvider Start(ConnectionMultiplexer redis) => new ServiceCollection()
        .AddDataProtection().SetApplicationName("shop").PersistKeysToStackExchangeRedis(redis, "data-protection-keys").Services
        .BuildServiceProvider();
}
